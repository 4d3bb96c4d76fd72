// Package shuffle brings each trainer all rows of its keys, which are the users of events or the groups of a ranking.
// These rows may be anywhere in the data, so the trainers exchange them, in runs of consecutive shards. The holder of a
// run's first row parses it once, keeps the result, and sends each trainer the rows that it asks for. That needs no
// recovery, since a trainer that does not get them parses the whole run itself. datashard.Loader does the parsing, and
// sends the requests.
//
//   - shuffle.go divides the shards into runs, and has the order in which a [Trainer] asks for them.
//   - store.go has the holder's [Store] of parsed runs, which is safe for concurrent use.
//   - encoding.go encodes the rows of a [Run], for the store and for replies.
package shuffle

// Package psclient is the client for the parameter servers (package psserver). The main type is Client, which serves
// one job and implements trainer.ServerClient. It routes each pull and push to the server of its range, and retries it
// when a connection breaks or the range has moved. Retries are safe, because ranges ignore duplicate pushes.
//
// Package node/agent creates a Client for a job's workers, for sending updates to replicas, and for saving the model.
//
// # Files
//
//   - client.go has Client, which knows the server of each range and keeps a link to each server.
//   - link.go has that link: its stream, its pending requests, and their replies and retries.
//   - sender.go packs requests into frames, and limits the bytes of unacknowledged pushes.
//   - read.go reads weights outside of rounds, for evaluating and saving a model.
//
// # Concurrency
//
// A Client is safe for concurrent use. Run owns two goroutines for each server, one that sends and one that receives.
// Reply callbacks run on these, so they should not block. The client's lock is taken before that of a link.
package psclient

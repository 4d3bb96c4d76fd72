package wire

import list_ "container/list"

// keyListID identifies a key list on a stream: by the hash of its keys or, for a contiguous run, its
// first key; and by its length.
type keyListID struct {
	hash  uint64
	count uint32
	run   bool
}

// keyListCache is a segmented LRU cache of key lists. The list of a minibatch is used for one pull and
// one push, whereas that of a full-batch method is used in every round. So lists that were used
// repeatedly have their own segment, from which the others cannot evict them. The Sender and the
// Receiver of a stream see the same lists in the same order, and so evict the same ones; the Sender
// keeps only the ids.
type keyListCache struct {
	entries  map[keyListID]*list_.Element
	segments [2]cacheSegment // lists used up to twice, and the others
}

type cacheSegment struct {
	order *list_.List // of *cacheEntry, most recently used first
	bytes int
}

type cacheEntry struct {
	id   keyListID
	list *keyList
	uses int // beyond the first
}

func (e *cacheEntry) segment() int { return min(e.uses/2, 1) }

// segmentBytes are the capacities of the segments.
var segmentBytes = [2]int{CacheBytes / 4, CacheBytes - CacheBytes/4}

// cost returns the bytes that a cached list takes, with overhead.
func (n keyListID) cost() int { return 4*int(n.count) + 256 }

func newCache() keyListCache {
	return keyListCache{entries: map[keyListID]*list_.Element{}, segments: [2]cacheSegment{{order: list_.New()}, {order: list_.New()}}}
}

// find looks up a list and marks it as recently used.
func (c *keyListCache) find(n keyListID) (*keyList, bool) {
	at := c.entries[n]
	if at == nil {
		return nil, false
	}
	e := at.Value.(*cacheEntry)
	from := e.segment()
	e.uses++
	if e.segment() == from {
		c.segments[from].order.MoveToFront(at)
	} else {
		c.unlink(at, from)
		c.pushFront(e)
	}
	return e.list, true
}

// add takes over the caller's reference to a list. One that is larger than its segment stays until the next is added.
func (c *keyListCache) add(n keyListID, l *keyList) {
	c.remove(n)
	c.pushFront(&cacheEntry{id: n, list: l})
}

// pushFront makes a list the most recently used one of its segment, and evicts what no longer fits.
func (c *keyListCache) pushFront(e *cacheEntry) {
	r := &c.segments[e.segment()]
	c.entries[e.id] = r.order.PushFront(e)
	for r.bytes += e.id.cost(); r.bytes > segmentBytes[e.segment()] && r.order.Len() > 1; {
		c.remove(r.order.Back().Value.(*cacheEntry).id)
	}
}

func (c *keyListCache) unlink(at *list_.Element, room int) {
	e, r := at.Value.(*cacheEntry), &c.segments[room]
	r.order.Remove(at)
	r.bytes -= e.id.cost()
	delete(c.entries, e.id)
}

func (c *keyListCache) remove(n keyListID) {
	if at := c.entries[n]; at != nil {
		e := at.Value.(*cacheEntry)
		c.unlink(at, e.segment())
		e.list.release()
	}
}

func (c *keyListCache) clear() {
	for n := range c.entries {
		c.remove(n)
	}
}

package dictionary

import "parley/internal/linalg/buffer"

// Keys are byte strings within one text: key i is Text[Start[i]:End[i]].
type Keys struct {
	Text       []byte
	Start, End []uint32
}

// Key returns key i.
func (k *Keys) Key(i int) []byte { return k.Text[k.Start[i]:k.End[i]] }

// Hash returns a hash of a key that is the same on all machines, and independent of the key's place in a Dictionary.
func Hash(key []byte) uint32 {
	return uint32(mix(wordOf(key)+uint64(len(key)), 0xBF58476D1CE4E5B9) >> 20)
}

// AddAll is Add for many keys, and returns their ids in the memory of ids.
func (d *Dictionary) AddAll(ids []int32, keys *Keys) []int32 { return d.lookUpAll(ids, keys, true) }

// FindAll is Find for many keys, and returns their ids in the memory of ids.
func (d *Dictionary) FindAll(ids []int32, keys *Keys) []int32 { return d.lookUpAll(ids, keys, false) }

// lookUpAll takes the keys in groups. It first hashes a group and loads its slots, so that the cache misses overlap.
func (d *Dictionary) lookUpAll(ids []int32, keys *Keys, add bool) []int32 {
	ids = buffer.Resize(ids, len(keys.Start))
	if !add && (d == nil || d.Len() == 0) {
		buffer.Fill(ids, -1)
		return ids
	}
	var memory [prefetchGroup]lookup
	for first := 0; first < len(ids); first += prefetchGroup {
		group := memory[:min(prefetchGroup, len(ids)-first)]
		if add || d.indexed < d.Len() {
			d.index(len(group))
		}
		d.hashGroup(group, keys, first)
		for _, i := range d.matchHomes(ids[first:], group, new([prefetchGroup]uint8)) {
			key, l := keys.Key(first+int(i)), &group[i]
			s := d.probe(int(l.home), l.word, key)
			if s.size == 0 && add {
				*s = slot{l.word, l.size, uint32(d.indexed)}
				d.Append(key)
				d.indexed++
			}
			ids[first+int(i)] = int32(s.id) | (int32(s.size)-1)>>31 // -1 for a free slot
		}
	}
	return ids
}

// lookup is a key as a slot would have it, with the slot where the search for it begins.
type lookup struct {
	word       uint64
	size, home uint32
}

func (d *Dictionary) hashGroup(group []lookup, keys *Keys, first int) {
	text, starts, ends := keys.Text, keys.Start[first:][:len(group)], keys.End[first:][:len(group)]
	for i := range group {
		var word uint64
		key := text[starts[i]:ends[i]]
		if fillsWord(key) { // wordOf is too large to be inlined
			word = shortWord(key)
		} else {
			word = otherWord(key)
		}
		group[i] = lookup{word, uint32(len(key) + 1), uint32(d.home(word, uint32(len(key)+1)))}
	}
}

// matchHomes sets the ids of the keys of up to 8 bytes that are in their first slot, as most are. It returns the
// positions of the others. No branch depends on a slot, so the processor need not wait for one before it loads the next.
//
//go:noinline
func (d *Dictionary) matchHomes(ids []int32, group []lookup, memory *[prefetchGroup]uint8) (others []uint8) {
	var found [prefetchGroup]slot
	slots, n := d.slots, uint64(0)
	for i := range group {
		found[i%prefetchGroup] = slots[group[i].home]
	}
	for i := range ids[:len(group)] {
		s, l := &found[i%prefetchGroup], &group[i]
		const shortSize = 8 + 1
		differs := (s.word ^ l.word) | uint64((s.size^l.size)|(shortSize-l.size)>>31)
		ids[i], memory[n%prefetchGroup] = int32(s.id), uint8(i)
		n += (differs | -differs) >> 63
	}
	return memory[:n]
}

package topicmath

// Selection is a subset of the topics. It moves their numbers between the rows of a table and packed rows of
// Padded(len(Topics)) numbers.
type Selection struct {
	Topics  []uint32 // ascending
	windows []window
}

// window has the selected topics among 8 consecutive ones. The assembly kernels depend on its layout.
type window struct {
	first, packed uint32     // the first topic, and its index in a packed row
	pick          [8]uint32  // for each packed lane, the lane in the table
	scale         [8]float32 // for each packed lane; 0 behind the last
	place         [8]uint32  // for each lane in the table, the packed lane
	mask          [8]uint32  // for each lane in the table, all ones if it is selected
}

// Set selects the topics whose count is at least least, and whose scale is positive.
func (s *Selection) Set(counts, scale []float32, least float32) {
	s.Topics, s.windows = s.Topics[:0], s.windows[:0]
	var w *window
	for topic, n := range counts {
		if !(n >= least && scale[topic] > 0) {
			continue
		}
		k, at := uint32(topic), uint32(len(s.Topics))
		if w == nil || k >= w.first+8 {
			s.windows = append(s.windows, window{first: k, packed: at})
			w = &s.windows[len(s.windows)-1]
		}
		lane, packed := k-w.first, at-w.packed
		w.pick[packed], w.scale[packed], w.place[lane], w.mask[lane] = lane, scale[k], packed, 1<<32-1
		s.Topics = append(s.Topics, k)
	}
}

// check panics unless the kernels stay within a table and the packed rows of so many terms. It reports whether there is work.
func (s *Selection) check(t *Terms, terms int, table, packed []float32) bool {
	if terms == 0 || len(s.Topics) == 0 {
		return false
	}
	if terms > len(t.starts) || terms > len(t.Counts) || int(t.last+s.Topics[len(s.Topics)-1])+8 > len(table) || cap(packed) < terms*Padded(len(s.Topics))+8 {
		panic(badLength)
	}
	return true
}

// Pack writes a packed row for each of the first terms, padded with zeros. packed must have the capacity for 8 more numbers.
//
//	packed = (row + eta) * scale
func (s *Selection) Pack(packed, table []float32, t *Terms, terms int, eta float32) {
	width := Padded(len(s.Topics))
	switch {
	case !s.check(t, terms, table, packed):
	case useSIMD:
		packSIMD(&packed[0], &table[0], &t.starts[0], &s.windows[0].first, len(s.windows), width, terms, &eta)
	default:
		clear(packed[:terms*width])
		for i, start := range t.starts[:terms] {
			for _, w := range s.windows {
				for j := 0; j < 8 && w.scale[j] > 0; j++ {
					packed[i*width+int(w.packed)+j] = (table[start+w.first+w.pick[j]] + eta) * w.scale[j]
				}
			}
		}
	}
}

// Unpack adds packed rows, as Pack lays them out, to the rows of the first terms:
//
//	row += (weight * count) * packed
func (s *Selection) Unpack(table, packed []float32, t *Terms, terms int, weight float32) {
	width := Padded(len(s.Topics))
	switch {
	case !s.check(t, terms, table, packed):
	case useSIMD:
		unpackSIMD(&packed[0], &table[0], &t.starts[0], &s.windows[0].first, &t.Counts[0], len(s.windows), width, terms, &weight)
	default:
		for i, start := range t.starts[:terms] {
			n := float32(weight * t.Counts[i])
			for j, k := range s.Topics {
				table[start+k] += float32(n * packed[i*width+j])
			}
		}
	}
}

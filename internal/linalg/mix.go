package linalg

// Mix is the finaliser of SplitMix64 (Steele, Lea, Flood: "Fast splittable pseudorandom number generators", 2014), a
// bijection of 64 bits. It serves as a stateless generator, indexed by seed and position.
func Mix(z uint64) uint64 {
	z += 0x9E3779B97F4A7C15
	z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9
	z = (z ^ (z >> 27)) * 0x94D049BB133111EB
	return z ^ (z >> 31)
}

// Shuffle puts the items in a random order that depends only on their number, and returns them (Fisher and Yates).
func Shuffle[T any](items []T) []T {
	for i := range items {
		k := Mix(uint64(i)) % uint64(i+1)
		items[i], items[k] = items[k], items[i]
	}
	return items
}

// HashedNormal returns an approximately standard normal number for a key and a pass: the scaled sum of four
// uniform ones.
func HashedNormal(seed, round uint64, key uint32) float64 {
	z := Mix(Mix(seed+round<<32) ^ uint64(key))
	sum := z&0xffff + z>>16&0xffff + z>>32&0xffff + z>>48
	return float64((float64(sum) - 2*0xffff) * (1.7320508075688772 / 0x10000))
}

package buffer

import "testing"

// Any buffer of a size class must be long enough for every request of that class, without wasting much.
func TestSizeClasses(t *testing.T) {
	var pool SizedPool[byte]
	capacities := map[any]int{}
	for n := 1; n < 5000; n++ {
		class, capacity := pool.poolFor(n)
		if known, ok := capacities[class]; ok && known != capacity || capacity < n || capacity > n+n/4+1 {
			t.Fatalf("%d elements get a capacity of %d, in a class with %d", n, capacity, known)
		}
		capacities[class] = capacity
		x := pool.Get(n)
		if len(x) != n {
			t.Fatalf("asked for %d elements, and got %d", n, len(x))
		}
		pool.Put(x)
	}
}

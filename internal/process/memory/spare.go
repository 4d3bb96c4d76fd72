package memory

// This file lends memory to data that only saves time, and takes it back before any job is refused or stopped.

// CacheHolder is a Holder that has such data.
type CacheHolder interface {
	Holder
	// DropCaches releases the data, and reports whether there was any. It must not block, nor call the Guard.
	DropCaches() bool
}

// Spares reports whether a CacheHolder may take so many bytes. As many must stay free, since work that grows
// without asking has to be noticed in time. Unlike Require, it moves no cached rows to disk.
func (g *Guard) Spares(bytes int64) bool {
	fits := func() bool {
		u, _ := g.usage()
		return u.Free() >= 2*bytes
	}
	if bytes <= Negligible || fits() {
		return true
	}
	Reclaim()
	return fits()
}

// dropCaches frees the data of all CacheHolders, and reports whether there was any.
func (g *Guard) dropCaches() (dropped bool) {
	for h := range g.holders.Range {
		if holder, ok := h.(CacheHolder); ok && holder.DropCaches() {
			dropped = true
		}
	}
	if dropped {
		Reclaim()
	}
	return dropped
}

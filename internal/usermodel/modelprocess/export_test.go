package modelprocess

// Waiting returns the number of callers that wait for a process.
func (p *Pool) Waiting() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.mu.waiting)
}

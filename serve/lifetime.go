package serve

// A version with code has processes, which the garbage collector does not end. So each call holds its version, and a
// version that has been replaced is closed when the last of them is done.

// hold keeps the version open until release. It reports false if the version has been replaced, and then the caller takes
// the current one instead.
func (v *version) hold() bool { return v.calls == nil || v.calls.TryRLock() }

func (v *version) release() {
	if v.calls != nil {
		v.calls.RUnlock()
	}
}

// hold returns the current version, which the caller releases.
func (w *reloadingModel) hold() *version {
	for {
		if v := w.current.Load(); v.hold() {
			return v
		}
	}
}

// retire waits for the calls that hold a replaced version, which all have a deadline, and closes it.
func (v *version) retire() {
	if v.calls != nil {
		v.calls.Lock() // for good
		v.Close()
	}
}

// Close ends the processes of the models that contain code. It must be called after New has succeeded, and not while Run
// is running.
func (s *Server) Close() {
	for _, m := range s.models {
		m.close()
	}
}

func (m *servedModel) close() {
	for _, w := range []*reloadingModel{m.live, m.shadow} {
		if w != nil && w.current.Load() != nil {
			w.current.Load().Close()
		}
	}
}

package serve

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/google/renameio/v2"

	"parley/internal/param"
	"parley/predict"
)

// keepContract makes a restart invisible to a model's clients. The first version of a process takes over the positional
// order and the required fields that an earlier process has stored. If there are none, or they do not suit it, it stores
// its own.
func (s *Server) keepContract(m *predict.Model, path string) error {
	if path == "" || !m.HasContract() {
		return nil
	}
	log := s.config.Logger.With("file", path)
	var stored predict.Contract
	text, err := os.ReadFile(path)
	if err == nil && json.Unmarshal(text, &stored) != nil {
		return param.Errorf(param.Corrupt, "%s: the stored order of fields is damaged: delete the file to use the "+
			"model's own, which is %.400q", path, m.Order())
	}
	own := m.Order()
	if err == nil && m.ResumeContract(stored, s.config.AllowNewFields) {
		if !slices.Equal(own, m.Order()) {
			log.Info("requests keep the fields and their order from before the restart; to use the model's own, "+
				"delete the file and restart", "order", m.Order(), "new_fields", m.NewFields())
		}
		return nil
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = replaceFile(path, appendJSON(nil, m.Contract()))
	}
	if err != nil { // a container may have no disk to write to
		log.Warn("cannot remember the fields of requests, so a restart may change their order: give a writable --data-dir",
			"error", err)
	}
	return nil
}

// replaceFile writes a file in one step, since several servers may share it.
func replaceFile(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return renameio.WriteFile(path, content, 0o600, renameio.WithTempDir(filepath.Dir(path)))
}

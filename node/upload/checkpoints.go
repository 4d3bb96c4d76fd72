package upload

import (
	"os"
	"path/filepath"
	"time"
)

// checkpointAge is how long a server keeps its own checkpoints of a job that has failed or was stopped.
const checkpointAge = 30 * 24 * time.Hour

// CheckpointDir returns the directory of this node for the name in job.Uploads. It removes those that have expired.
func (c *Client) CheckpointDir(name string) string {
	root := c.Own.Store.path("checkpoints")
	entries, _ := os.ReadDir(root) // it may not exist yet
	for _, e := range entries {
		info, err := e.Info()
		if err == nil && e.Name() != name && time.Since(info.ModTime()) > checkpointAge {
			os.RemoveAll(filepath.Join(root, e.Name()))
		}
	}
	return filepath.Join(root, name)
}

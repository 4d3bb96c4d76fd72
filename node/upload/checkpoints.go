package upload

import (
	"os"
	"path/filepath"
	"time"
)

// checkpointAge is how long a parameter server keeps the checkpoints of a failed or stopped job on its own disk.
const checkpointAge = 30 * 24 * time.Hour

// CheckpointDir returns the directory on this node for the checkpoints that job.Uploads.Checkpoints names. It also
// removes other jobs' checkpoints that are older than checkpointAge.
func (c *Client) CheckpointDir(name string) string {
	root := c.Own.Store.path("checkpoints")
	entries, _ := os.ReadDir(root) // the directory may not exist yet
	for _, e := range entries {
		info, err := e.Info()
		if err == nil && e.Name() != name && time.Since(info.ModTime()) > checkpointAge {
			os.RemoveAll(filepath.Join(root, e.Name()))
		}
	}
	return filepath.Join(root, name)
}

package modelprocess

import (
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"strings"
	"sync"

	"parley/internal/process/panics"
)

// The Python package that serves a PyTorch module, and the program that runs it.
var (
	//go:embed parley_server/*.py
	serverFiles embed.FS
	//go:embed launcher.py
	launcher string
)

// torchServer returns one program with all of these files. Python reads it from its standard input, so that no file is
// left behind and the command line stays short.
var torchServer = sync.OnceValue(func() string {
	sources := map[string]string{} // by the name of the module
	for _, file := range panics.Must(fs.Glob(serverFiles, "*/*.py")) {
		name := strings.TrimSuffix(strings.TrimSuffix(file, ".py"), "/__init__")
		sources[strings.ReplaceAll(name, "/", ".")] = string(panics.Must(serverFiles.ReadFile(file)))
	}
	// A JSON object of strings is also a Python dictionary.
	return fmt.Sprintf("%s\nlaunch(%s)\n", launcher, panics.Must(json.Marshal(sources)))
})

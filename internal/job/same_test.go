package job

import "testing"

func TestRunsSameCode(t *testing.T) {
	torch := CustomOptions{Torch: "/a/src/net.py:Net", Files: []string{"/a/layers.py"}, CodeSHA256: "1"}
	command := CustomOptions{Command: []string{"/a/model", "small"}, Files: []string{"/a/model"}, CodeSHA256: "1"}
	for name, c := range map[string]struct {
		own, stored CustomOptions
		archive     string
		want        bool
	}{
		"moved files":     {torch, CustomOptions{Torch: "/b/c/src/net.py:Net", Files: []string{"/b/c/layers.py"}}, "1", true},
		"another archive": {torch, torch, "2", false},
		"another class":   {torch, CustomOptions{Torch: "/a/src/net.py:Other", Files: torch.Files}, "1", false},
		"another file":    {torch, CustomOptions{Torch: "/a/layers.py:Net", Files: []string{"/a/src/net.py"}}, "1", false},
		"another python":  {torch, CustomOptions{Torch: torch.Torch, Files: torch.Files, Python: "/bin/sh"}, "1", false},
		"a command too":   {torch, CustomOptions{Torch: torch.Torch, Files: torch.Files, Command: []string{"sh"}}, "1", false},
		"moved program":   {command, CustomOptions{Command: []string{"/b/model", "small"}, Files: []string{"/b/model"}}, "1", true},
		"other arguments": {command, CustomOptions{Command: []string{"/a/model", "large"}, Files: command.Files}, "1", false},
		"not its own":     {command, CustomOptions{Command: command.Command}, "1", false},
		"installed":       {command, CustomOptions{Command: []string{"model", "small"}}, "1", false},
		"no hashes":       {CustomOptions{Torch: torch.Torch}, CustomOptions{Torch: torch.Torch}, "", false},
	} {
		if got := c.own.RunsSameCode(&c.stored, c.archive); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestIdentityHasTheCodeButNotItsPlace(t *testing.T) {
	identity := func(torch, hash string) string {
		j := &Job{Output: "/out"}
		j.Run.Checkpoint = new(Checkpoint)
		j.Model.Kind = "custom"
		j.Model.CustomOptions = CustomOptions{Torch: torch, CodeSHA256: hash}
		return j.Identity()
	}
	first := identity("/a/net.py:Net", "1")
	if identity("/b/net.py:Net", "1") != first {
		t.Error("moving the code has changed the identity")
	}
	if identity("/a/net.py:Net", "2") == first || identity("/a/net.py:Other", "1") == first {
		t.Error("other code has the same identity")
	}
}

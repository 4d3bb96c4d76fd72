package runner

import "testing"

func TestDecide(t *testing.T) {
	const keeps, replaces = false, true
	for _, c := range []struct {
		name     string
		in       situation
		next     action
		replaces bool
	}{
		{"train", situation{}, start, keeps},
		{"train onto a model", situation{output: someModel}, start, keeps},
		{"train after an interrupted --force", situation{output: modelToGo}, start, keeps},
		{"--force", situation{force: true, output: someModel}, start, replaces},

		{"--resume", situation{resume: true}, resume, keeps},
		{"--resume of a finished job", situation{resume: true, output: finishedModel}, finished, keeps},
		{"--resume without a report", situation{resume: true, output: unsavedModel}, resume, replaces},
		{"--resume after an interrupted --force", situation{resume: true, output: modelToGo}, resume, replaces},
		{"--resume --force", situation{resume: true, force: true}, resume, replaces},
		{"--resume --force onto a model", situation{resume: true, force: true, output: someModel}, start, replaces},
		{"--resume --force again", situation{resume: true, force: true, output: modelToGo}, resume, replaces},

		{"parley resume", situation{stored: true}, resume, keeps},
		{"parley resume --force", situation{stored: true, force: true, output: someModel}, resume, replaces},
		{"parley resume after --force", situation{stored: true, output: modelToGo}, resume, replaces},

		{"stream", situation{stream: true}, start, replaces},
		{"stream with --resume", situation{stream: true, resume: true}, start, replaces},
		{"stream with --force", situation{stream: true, resume: true, force: true}, restart, replaces},
		{"resumed stream", situation{stream: true, stored: true, force: true}, resume, replaces},

		{"publishing", situation{publishes: true, checkpoints: true}, resume, keeps},
		{"publishing without checkpoints", situation{publishes: true, stored: true}, start, keeps},
		{"publishing with --force", situation{publishes: true, checkpoints: true, force: true}, start, replaces},
		{"publishing with --force --resume",
			situation{publishes: true, checkpoints: true, force: true, resume: true}, resume, replaces},

		{"--once of a running job", situation{namesake: currentNamesake}, follow, keeps},
		{"--once of a stopped job", situation{namesake: stoppedNamesake}, resume, keeps},
		{"--once of a stopped stream", situation{stream: true, force: true, namesake: stoppedNamesake}, resume, replaces},
		{"--once of other rows", situation{resume: true, force: true, namesake: supersededNamesake}, start, replaces},
		{"--once of other rows, publishing",
			situation{publishes: true, checkpoints: true, namesake: supersededNamesake}, resume, keeps},
	} {
		if next, replaces := c.in.decide(); next != c.next || replaces != c.replaces {
			t.Errorf("%s: %s and replaces %v, want %s and %v", c.name, next, replaces, c.next, c.replaces)
		}
	}
}

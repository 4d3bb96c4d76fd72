package access

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"parley/node/exit"
)

func TestStandardInputIsCopiedAndKeepsItsName(t *testing.T) {
	const rows = "a,b\n1,2\n"
	in, err := new(Storage).OpenInput(t.Context(), "-", strings.NewReader(rows), new(StoreRequest))
	if err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(in.Path.Full()); string(text) != rows {
		t.Errorf("the copy has %q: %v", text, err)
	}
	err = in.Explain(exit.Usagef("%s:2: a bad row", in.Path))
	if err.Error() != "standard input:2: a bad row" || exit.Code(err) != exit.Usage {
		t.Errorf("the error is %v, with the exit code %d", err, exit.Code(err))
	}
	in.Close()
	if _, err := os.Stat(in.Dir); err == nil {
		t.Error("the copy is left")
	}
	_, err = new(Storage).OpenInput(t.Context(), "-", strings.NewReader(""), new(StoreRequest))
	if exit.Code(err) != exit.Usage {
		t.Errorf("an empty input has the error %v", err)
	}
}

func TestTokenOfTheRequestPrecedesTheEnvironment(t *testing.T) {
	t.Setenv(TokenVariable, "@environment.token")
	for given, file := range map[string]string{"": "environment.token", "@request.token": "request.token"} {
		_, _, err := TokenAt(WithToken(t.Context(), given), "127.0.0.1:1")
		if exit.Code(err) != exit.Usage || !strings.Contains(err.Error(), file) {
			t.Errorf("%q: the error is %v, want one about the missing %s", given, err, file)
		}
	}
}

func TestShellReadsQuotedWords(t *testing.T) {
	for _, word := range []string{"runs/a", "", "two words", "it's", "$HOME *", "a\nb"} {
		if got, err := exec.Command("sh", "-c", "printf %s. "+Quoted(word)).Output(); string(got) != word+"." {
			t.Errorf("%q is read as %q: %v", word, got, err)
		}
	}
}

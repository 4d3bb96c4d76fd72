package process

import (
	"encoding/json"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestSageMakerRecipe starts the entry point of the example as SageMaker does, with another folder and address.
func TestSageMakerRecipe(t *testing.T) {
	t.Parallel()
	recipe, err := os.ReadFile("../../examples/sagemaker/Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	line := strings.NewReplacer("/opt/ml/model", "../../model/testdata/homes", "0.0.0.0:8080", "127.0.0.1:0").Replace(string(recipe))
	var entry []string
	if err := json.Unmarshal([]byte(regexp.MustCompile(`ENTRYPOINT (.*)`).FindStringSubmatch(line)[1]), &entry); err != nil {
		t.Fatal(err)
	}
	server := startAgentCommand(t, parley(t, append(entry[1:], "serve")...))
	if got := invoke(t, server, http.StatusOK, "100,Oslo\n", "Content-Type", "text/csv"); !strings.HasPrefix(got, `{"predictions":[`) {
		t.Errorf("got %s", got)
	}
}

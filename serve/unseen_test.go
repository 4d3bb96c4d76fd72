package serve

import (
	"strings"
	"testing"
)

func TestHeadersNameUnseenColumns(t *testing.T) {
	homesServer, filmsServer := newTested(t), servingFilms(t)
	for _, c := range []struct {
		server           *tested
		path, rows, want string
	}{
		{homesServer, homes, `{"size":100,"city":"Oslo"}`, ""},
		{homesServer, homes, `{"size":100,"city":"oslo"},{"size":90,"city":"Atlantis"}`, "city"},
		{filmsServer, films, `{"user":"007"}`, ""},
		{filmsServer, films, `{"user":"07"}`, "viewer"},
		{filmsServer, films, `{"user":"new","items":["Jaws","Tron"]}`, "viewer items"},
	} {
		w := c.server.ask(c.path, `{"instances":[`+c.rows+`]}`)
		if got := strings.Join(w.Header().Values(unseenHeader), " "); w.Code != 200 || got != c.want {
			t.Errorf("%s: got %d with the unseen columns %q, want %q", c.rows, w.Code, got, c.want)
		}
	}
}

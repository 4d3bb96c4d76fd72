package serve

import (
	"regexp"
	"strings"
	"testing"
)

const films = "/v1/models/films:predict"

func servingFilms(t *testing.T) *tested {
	return newTested(t, func(c *Config) {
		c.Models = []Entry{{Loader: folder(testdata + "films"), Shadow: folder(testdata + "films")}}
	})
}

func TestRecommendations(t *testing.T) {
	s, titles := servingFilms(t), regexp.MustCompile(`Alien|Dune|Tron|Amelie|Emma|Juno`)
	const best = `,"params":{"top":1}}`
	for _, c := range []struct{ path, body, want string }{
		{films, `{"instances":[{"viewer":"007"},{"user":7},"007",{"user":"new"},{"items":[]}]` + best, "Tron Juno Tron Amelie Amelie"},
		{films, `{"instances":[{"items":["Tron","Jaws","Alien"]}],"signature_name":"recommendations"` + best, "Dune"},
		{films, `{"instances":[{"items":["Tron","Dune","Alien"],"weights":[2,1,0]}]` + best, "Alien"},
		{films, `{"instances":[{"user":"7","items":["Tron","Dune"]}]}`, "Alien Juno"},
		{films, `{"inputs":{"user":["007",null],"items":[["Jaws"],["Juno","Amelie"]]}` + best, "Tron Emma"},
		{"/v2/models/films/infer", `{"inputs":[{"name":"items","shape":[1,3],"datatype":"BYTES","data":["Alien","Dune",""]}],` +
			`"outputs":[{"name":"recommendations"}],"parameters":{"top":1}}`, "Tron"},
	} {
		response := s.ask(c.path, c.body).Body.String()
		if got := strings.Join(titles.FindAllString(response, -1), " "); got != c.want {
			t.Errorf("%s: got %swant %s", c.body, response, c.want)
		}
	}
	s.expect(200, `{"predictions":[[{"item":"Tron","score":0.`, "/invocations", "user\n007\n", "Content-Type", "text/csv")
	s.expect(200, "Juno", films, many(`"7"`, 600))
	s.metric(`unseen_categories_total{column="items",model="films"} 2` + "\n")
	s.metric(`unseen_categories_total{column="viewer",model="films"} 1` + "\n")
	s.listen()
	s.metric(`shadow_difference_bucket{model="films",le="0"} 612` + "\n")
}

func TestRefusedRecommendations(t *testing.T) {
	s := servingFilms(t)
	for row, want := range map[string]string{
		`{"usr":"7"}`:                        "unknown field",
		`{"user":"7","item":["Juno"]}`:       "unknown field",
		`{"user":"7","viewer":"007"}`:        "duplicate",
		`{"user":["7"]}`:                     "an object or an array",
		`{"items":{"Dune":2}}`:               "an object or an array",
		`["Dune","Tron"]`:                    "positional",
		`{"items":["Dune"],"weights":[-1]}`:  "0 or more",
		`{"items":["Dune"],"weights":[1,1]}`: "1 items and 2 weights",
	} {
		s.expect(400, want, films, many(row, 1))
	}
	s.expect(400, "request recommendations", films, `{"instances":["7"],"signature_name":"explanation"}`)
	s.expect(400, "cannot limit", films, `{"instances":["7"],"params":{"items":["Juno"]}}`)
	newTested(t).expect(400, "require an als model", homes, `{"instances":[[1,"Oslo"]],"params":{"recommendations":true}}`)
}

package serve

import (
	"regexp"
	"strings"
	"testing"
)

const (
	films      = "/v1/models/films:predict"
	inferFilms = "/v2/models/films/infer"
)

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

func idTensor(name, shape, data string) string {
	return `{"name":"` + name + `","datatype":"BYTES","shape":` + shape + `,"data":[` + data + `]}`
}

// titlesOf returns the titles in a response, with a bar after each list.
func titlesOf(response string) string {
	response = strings.ReplaceAll(strings.ReplaceAll(response, "[]", "|"), "}]", "|")
	response, _, _ = strings.Cut(response, `"shape"`)
	return strings.Join(regexp.MustCompile(`Alien|Dune|Tron|Amelie|Emma|Juno|\|`).FindAllString(response, -1), " ")
}

func TestBusinessRules(t *testing.T) {
	s := servingFilms(t)
	const best = `,"params":{"top":1}}`
	for row, want := range map[string]string{
		`{"user":"007","exclude":["Tron","Jaws","Tron"],"candidates":["Tron","Emma"]}`: "Emma |",
		`{"user":"007","candidates":["Emma","Tron","Emma","Jaws","Dune"]}`:             "Tron |",
		`{"user":"007","candidates":null,"exclude":[],"like":null,"new_items":null}`:   "Tron |",
		`{"user":"007","candidates":[]}`:                                               "|",
		`{"user":"007","candidates":[null]}`:                                           "|",
		`{"user":"007","candidates":""}`:                                               "|",
		`{"user":"007","candidates":["Jaws"]}`:                                         "|",
		`{"user":"007","candidates":["Dune"]}`:                                         "|", // the user has seen it
		`{"candidates":["Tron","Emma"]}`:                                               "Emma |",
		`{"user":"007","new_items":["Jaws"]}`:                                          "Tron |",
		`{"user":"new","new_items":["Tron","Alien"]}`:                                  "Dune |",
		`{"like":"Alien"}`: "Dune |",
		`{"like":"Alien","user":null,"exclude":["Dune"]}`: "Tron |",
		`{"like":"Alien","candidates":["Alien","Emma"]}`:  "Emma |",
	} {
		for _, response := range []string{
			s.ask(films, `{"instances":[`+row+`]`+best).Body.String(),
			s.ask("/invocations", `{"dataframe_records":[`+row+`]`+best).Body.String(),
		} {
			if got := titlesOf(response); got != want {
				t.Errorf("%s: got %swant %s", row, response, want)
			}
		}
	}
	users := idTensor("user", "[3]", `"007","007",""`)
	for _, c := range []struct{ path, body, want string }{
		{films, `{"instances":[{"user":"007","candidates":["Dune","Alien"],"exclude":["Alien"]}],` +
			`"params":{"include_seen":true}}`, "Dune |"},
		{films, `{"inputs":{"user":["007","007","007","007","007"],"candidates":[["Emma"],[],null,[""],[null]]}` + best,
			"Emma | | Tron | | |"},
		{"/invocations", `{"dataframe_split":{"columns":["user","like","candidates"],` +
			`"data":[["007",null,[]],[null,"Alien",null]]}` + best, "| Dune |"},
		{inferFilms, `{"inputs":[` + users + "," + idTensor("like", "[3]", `"","","Alien"`) + "," +
			idTensor("candidates", "[3,2]", `"Emma","","","","Dune","Tron"`) + "," +
			idTensor("exclude", "[3,1]", `"","","Dune"`) + "," + idTensor("items", "[3,1]", `"","",""`) + "," +
			idTensor("new_items", "[3,0]", "") + `]}`, "Emma | | Tron |"},
		{inferFilms, `{"inputs":[` + users + "," + idTensor("candidates", "[3,0]", "") + `]}`, "| | |"},
	} {
		if response := s.ask(c.path, c.body).Body.String(); titlesOf(response) != c.want {
			t.Errorf("%s: got %swant %s", c.body, response, c.want)
		}
	}
	s.expect(200, `{"predictions":[[]]}`, "/invocations", `{"user":"7","candidates":[]}`,
		"Content-Type", "application/jsonlines")
	s.expect(200, `{"name":"like","datatype":"BYTES","shape":[-1]}`, "/v2/models/films", "")

	// The scores tell that the new item has joined the user's own, which are Alien and Dune.
	added := s.ask(films, many(`{"user":"007","new_items":["Emma"],"weights":[2]}`, 1)).Body.String()
	for _, row := range []string{`{"user":"007","exclude":["Emma"]}`, `{"user":"007","items":["Emma"],"weights":[2]}`,
		`{"user":"007","new_items":["Emma"]}`} {
		if strings.Contains(added, "Emma") || added == s.ask(films, many(row, 1)).Body.String() {
			t.Errorf("new_items gives %s, like %s", added, row)
		}
	}
}

func TestRefusedRecommendations(t *testing.T) {
	s := servingFilms(t)
	for row, want := range map[string]string{
		`{"usr":"7"}`:                             "unknown field",
		`{"user":"7","item":["Juno"]}`:            "unknown field",
		`{"user":"7","viewer":"007"}`:             "duplicate",
		`{"user":["7"]}`:                          "an object or an array",
		`{"items":{"Dune":2}}`:                    "an object or an array",
		`["Dune","Tron"]`:                         "positional",
		`{"items":["Dune"],"weights":[-1]}`:       "0 or more",
		`{"items":["Dune"],"weights":[1,1]}`:      "1 items and 2 weights",
		`{}`:                                      "neither",
		`{"like":"Jaws"}`:                         "has no item",
		`{"like":["Dune"]}`:                       "an object or an array",
		`{"like":"Dune","like":"Tron"}`:           "duplicate",
		`{"like":"Dune","user":"new"}`:            "together with a user",
		`{"like":"Dune","new_items":["Tron"]}`:    "together with a user",
		`{"items":["Dune"],"new_items":["Tron"]}`: "give one of them",
		`{"new_items":["Dune"],"weights":[1,1]}`:  "1 new_items and 2 weights",
	} {
		s.expect(400, want, films, many(row, 1))
	}
	s.expect(400, "give several items as a list", films, `{"instances":[{"user":"007","exclude":"Tron, Emma"}]}`)
	for _, list := range []string{`[\"Tron\", \"Emma\"]`, `[\"Tron\"]`, `['Am\\xe9lie']`, `{Tron,new}`, `[Tron Emma]`, "Tron|Emma"} {
		for _, field := range []string{"exclude", "candidates", "items", "new_items"} {
			s.expect(400, "give several items as a list", films, many(`{"user":"007","`+field+`":"`+list+`"}`, 1))
			s.expect(400, "give several items as a list", inferFilms, `{"inputs":[`+idTensor(field, "[1]", `"`+list+`"`)+`]}`)
		}
	}
	s.expect(400, "give several items as a list", films, `{"instances":[{"user":"007","exclude":"Tron Emma"}]}`)
	s.expect(200, "Tron", films, `{"instances":[{"user":"007","exclude":["[REC]","Tron 2","(500) Days"]}]}`)
	s.expect(200, "Tron", films, `{"instances":[{"user":"007","exclude":["Tron, the sequel"]}]}`)
	s.expect(400, "request recommendations", films, `{"instances":["7"],"signature_name":"explanation"}`)
	s.expect(400, "to limit the candidates", films, `{"instances":["7"],"params":{"items":["Juno"]}}`)
	for _, field := range []string{"exclude", "candidates", "new_items"} {
		s.expect(200, "item", films, many(`{"user":"7","`+field+`":[`+strings.Repeat(`"Tron",`, 9999)+`"Tron",""]}`, 1))
		s.expect(400, "more than 10000 items", films,
			many(`{"`+field+`":[`+strings.Repeat(`"Tron",`, 10000)+`"Tron"]}`, 1))
	}
	for _, field := range []string{`"exclude":["Juno"]`, `"candidates":[]`, `"new_items":"Juno"`, `"like":"Juno"`} {
		const advice = "put it in each row"
		user := `{"inputs":[` + idTensor("user", "[1]", `"7"`) + `],`
		s.expect(400, advice, films, `{"instances":["7"],"params":{`+field+`}}`)
		s.expect(400, advice, "/invocations", `{"instances":["7"],`+field+`}`)
		s.expect(400, advice, inferFilms, user+`"parameters":{`+field+`}}`)
		s.expect(400, advice, inferFilms, user+field+`}`)
	}
	newTested(t).expect(400, "require an als model", homes, `{"instances":[[1,"Oslo"]],"params":{"recommendations":true}}`)
}

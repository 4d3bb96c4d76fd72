package libsvm

import (
	"strings"
	"testing"
)

func TestQueryFile(t *testing.T) {
	const three = "1 1:2\n0 1:3\n2 1:4\n"
	for _, c := range []struct{ rows, sizes, want string }{
		{three, "2\n1\n", "1 qid:7  1:2\n0 qid:7  1:3\n2 qid:8  1:4\n"},
		{"# a\n\n1#b\r\n3:1", "1.0e+00\r\n0\n\n1", "# a\n\n1 qid:7 #b\n qid:9 3:1\n"},
		{"1 qid:3 1:2\n", "stale", "1 qid:3 1:2\n"},
		{three, "2\n", "q: the groups have 2 rows, but the data has 3"},
		{three, "2\n2\n", "q: the groups have 4 rows, but the data has 3"},
		{three, "", "q: the groups have 0 rows"},
		{three, "4\n-1\n", `q:2: "-1" is not the size`},
		{three, "1.5\n1.5\n", `q:1: "1.5" is not the size`},
	} {
		var out strings.Builder
		err := QueryFile{"q", strings.NewReader(c.sizes), 7}.Insert(&out, strings.NewReader(c.rows), 1<<20)
		if err == nil && out.String() != c.want || err != nil && !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%q with %q: got %q and %v, want %q", c.rows, c.sizes, out.String(), err, c.want)
		}
	}
}

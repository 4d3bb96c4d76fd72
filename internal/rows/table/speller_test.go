package table

import (
	"fmt"
	"strings"
	"testing"
)

func TestSpeller(t *testing.T) {
	for _, c := range []struct{ needed, others, columns, want string }{
		{"age,größe", "", "id, Age ,\uFEFFGRÖßE", "map[ Age :age \uFEFFGRÖßE:größe]"},
		{"age", "", "Age,age,AGE", "map[]"},
		{"age,Age", "", "AGE,age", "map[AGE:Age]"},
		{"age", "age,Age", "Age", "map[]"},
		{"age", "id,Id", "ID,age", "map[]"},
		{"age", "", "Age,AGE", `"Age" and "AGE" could both be "age"`},
		{"age,Age", "", "AGE", `"AGE" could be "Age" or "age"`},
		{"age", "Age", "AGE", `"AGE" could be "Age" or "age"`},
	} {
		renamed, err := NewSpeller(strings.Split(c.needed, ","), strings.Split(c.others, ",")).Match(strings.Split(c.columns, ","))
		if got := fmt.Sprint(renamed, err); !strings.Contains(got, c.want) || err != nil && strings.HasPrefix(c.want, "map") {
			t.Errorf("%+v: %s", c, got)
		}
	}
	s := NewSpeller([]string{"age", "a", "v"}, []string{"A", "id"})
	for name, want := range map[string]string{"AGE": "age", "A": "A", "ID": "ID", "V.12": "v.12", "other": "other"} {
		if got := s.Of(name); got != want {
			t.Errorf("%s stands for %s, want %s", name, got, want)
		}
	}
}

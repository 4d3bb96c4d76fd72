package fitting

import (
	"slices"
	"testing"
)

func TestSeveralTextColumns(t *testing.T) {
	d := parse("pros,cons,n,xw,xlabel", "Good,,12,1,0", "cheap,good,34,1,1")
	tr := saved(t, d.transform(t, shopSpec(t, "text: [pros, cons, n]")))
	rows, _ := d.apply(t, tr)
	if names, want := tr.Layout().Names(), []string{"cons:good", "n:12", "n:34", "pros:cheap", "pros:good"}; !slices.Equal(names, want) {
		t.Errorf("columns %q, want %q", names, want)
	}
	if columns := rows.Columns[rows.Offsets[1]:]; !slices.Equal(columns, []uint32{0, 2, 3}) {
		t.Errorf("second row: %v", columns)
	}
	if _, err := tr.BindUnlabeled([]string{"pros", "n"}); err == nil {
		t.Error("rows without the column cons are taken")
	}
}

package survey

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/job"
)

// eventTable has cells that fit the names of its columns.
func eventTable(t *testing.T, header string) *Survey {
	return generate(t, header, 300, func(r dice) (row []any) {
		for name := range strings.SplitSeq(header, ",") {
			cell, ok := map[string]any{"rating": 1 + r.IntN(5), "price": r.tail(), "clicks": r.IntN(2), "customer_no": r.Int32(),
				"returned": []string{"yes", "no"}[r.IntN(2)], "weather": fmt.Sprint("w", r.IntN(3)),
				"event": fmt.Sprint("e", r.IntN(3)), "timestamp": 1_600_000_000 + r.IntN(1e7)}[name]
			if !ok {
				cell = 1 + r.IntN(30)
			}
			row = append(row, cell)
		}
		return row
	})
}

// rolesOf lists the kind of a job, and its columns other than numeric features.
func rolesOf(j *job.Job) string {
	d := &j.Data
	words := []string{j.Model.Kind, d.User, d.Item}
	if d.Weight != nil {
		words = append(words, d.Weight.Column)
	}
	if d.Split != nil {
		words = append(words, d.Split.Time)
	}
	for _, f := range d.Features {
		words = append(words, f.Category)
	}
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ")
}

func TestDraftRecognizesEvents(t *testing.T) {
	for header, want := range map[string]string{
		"user,item":                        "als user item",
		"timestamp,itemid,event,visitorid": "als visitorid itemid timestamp",
		"UserID,song,play_count,weather":   "als UserID song play_count",
		"reviewer,movie,rating":            "fm reviewer movie",
		"user,item,clicks":                 "logistic user item",
		"user,item,quantity,returned":      "logistic user item",
		"user,item,weather":                "softmax user item",
		"customer,product,price":           "linear customer product",
		"customer_no,product,quantity":     "linear product",
	} {
		if j, text := jobOf(t, eventTable(t, header)); rolesOf(j) != want {
			t.Errorf("%s: got %q, want %q:\n%s", header, rolesOf(j), want, text)
		}
	}
}

func TestDraftOfEventsFollowsTheCommand(t *testing.T) {
	for _, c := range []struct{ header, override, want, note string }{
		{"a,b", "model=als", "als a b", "data.user=a and data.item=b"},
		{"a,b", "data.item=a", "als b a", "data.user=b"},
		{"user,item,rating", "model=als", "als user item", "whatever column rating says"},
		{"user,item,rating", "run.seed=2", "fm user item", "--model als"},
	} {
		given, err := job.Given([]string{c.override})
		if err != nil {
			t.Fatal(err)
		}
		text, notes, err := draftFor(eventTable(t, c.header), given, AnyModel)
		if err != nil {
			t.Fatal(err)
		}
		j, err := job.Parse("job.yaml", text, nil)
		if err != nil || rolesOf(j) != c.want || !strings.Contains(fmt.Sprint(notes), c.note) {
			t.Errorf("%v: %v, %q\n%s", c, err, notes, text)
		}
	}
}

// orderLines is the log of a shop, with 6 returns.
func orderLines(t *testing.T) *Survey {
	n := 0
	return generate(t, "InvoiceNo,StockCode,Quantity,UnitPrice,CustomerID,Country", 300, func(r dice) []any {
		quantity := 1 + r.IntN(12)
		if n++; n%50 == 0 {
			quantity = -quantity
		}
		return []any{536000 + n/4, fmt.Sprint("P", r.IntN(30)), quantity, r.tail(), 12000 + r.IntN(30), fmt.Sprint("c", r.IntN(3))}
	})
}

func TestDraftLeavesOutReturns(t *testing.T) {
	given, _ := job.Given([]string{"model.kind=als"})
	text, notes, err := draftFor(orderLines(t), given, AnyModel)
	if err != nil || !strings.Contains(string(text), "max_bad_rows: 6}") || !strings.Contains(fmt.Sprint(notes), "Quantity is negative") {
		t.Errorf("%v, notes %q:\n%s", err, notes, text)
	}
}

func TestDraftedRecommenderRefits(t *testing.T) {
	given, _ := job.Given([]string{"model.kind=als"})
	text, _, err := draftFor(orderLines(t), given, AnyModel)
	if j, invalid := job.Parse("job.yaml", text, nil); err != nil || invalid != nil || !j.Data.Refits() {
		t.Errorf("%v:\n%s", err, text)
	}
}

func TestAdviceForOrderLines(t *testing.T) {
	s := orderLines(t)
	_, _, err := draftFor(s, new(job.Job), AnyModel)
	if err == nil || !strings.Contains(err.Error(), "add --model als") || s.Label.Column == "InvoiceNo" {
		t.Errorf("the label is %s, and the error is %v", s.Label.Column, err)
	}
}

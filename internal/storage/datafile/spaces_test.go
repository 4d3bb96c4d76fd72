package datafile

import (
	"strings"
	"testing"
)

func TestGuessSpaces(t *testing.T) {
	long := strings.Repeat("1.000000000000000000e+00 ", 300)[:HeadBytes]
	for want, texts := range map[string][]string{
		"spaces": {
			"1 1 2\r\n1 2 4\r\n1 3 3.5\r\n",
			"# a b\n1e+00 2\n3 4\n5 6\n",
			`"a" "b"` + "\n" + `"1" 0.5 "x y"` + "\n" + `"2" 1 "z"` + "\n",
			"a b c\n1  3\n4 5 6\n7 8 \n",
			" 0.006  18.00\n 0.027   0.00\n12.000   0.00\n",
			"day time x\n2021-01-01 12:30 1\n2021-01-02 12:45 2\n",
			"user item\nann tea\nann jam\nbob tea\ncy jam\ncy egg\n",
			"a b\r1 2\r3 4\r",
			long,
		},
		"uci-bow": {"3   \n5   \n50  \n" + strings.Repeat("1 2 7\n", 50)},
		"": {
			"1 3:0.5 7:1\n0 2:1 4:1\n1 1:1 2:2\n",
			"1 # one\n0 3:1 # two\n1 4:1 # three\n",
			"1 |f a b\n-1 |f c d\n1 |f a d\n",
			strings.Repeat("__label__a good film\n__label__b bad film\n", 5),
			"It was in 1984 that\nhe wrote\nall of these 3 long books there\n",
			"1\n2\n3\n",
		},
	} {
		for _, text := range texts {
			if got := Guess([]byte(text)); got != want {
				t.Errorf("%.60q is %q, want %q", text, got, want)
			}
		}
	}
	if text := strings.Repeat("1 a good film\n", 5); !IsProse([]byte(text)) {
		t.Errorf("%q is no longer prose", text)
	}
}

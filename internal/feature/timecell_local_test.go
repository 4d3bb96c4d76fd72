package feature

import "testing"

// TestLocalTimeKeepsInstant has a time at which the offset of the zone was 5:53:28.
func TestLocalTimeKeepsInstant(t *testing.T) {
	for utc, want := range map[string]string{"1850-01-01T00:00:00Z": "1850-01-01T05:53:00+05:53", "2020-01-01T00:00:01Z": "2020-01-01T05:30:01+05:30"} {
		if got := LocalTime([]byte(utc), "Asia/Kolkata"); string(got) != want {
			t.Errorf("%s: got %s, want %s", utc, got, want)
		}
	}
}

package main

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"
)

// sizeValue is a flag value in bytes, such as 50GiB.
type sizeValue int64

var sizeUnits = []struct {
	name  string
	bytes float64
}{{"KiB", 1 << 10}, {"MiB", 1 << 20}, {"GiB", 1 << 30}, {"TiB", 1 << 40}, {"kB", 1e3}, {"MB", 1e6}, {"GB", 1e9}, {"TB", 1e12}, {"B", 1}}

// Set implements pflag.Value.
func (s *sizeValue) Set(text string) error {
	if text == "0" {
		text = "0B"
	}
	for _, u := range sizeUnits {
		if number, ok := strings.CutSuffix(text, u.name); ok {
			x, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
			if err != nil || !(x >= 0) || x*u.bytes >= math.MaxInt64 {
				break
			}
			*s = sizeValue(x * u.bytes)
			return nil
		}
	}
	return errors.New("give a number with a unit, such as 50GiB or 500MB")
}

func (s *sizeValue) String() string {
	for i := 3; i >= 0; i-- { // the units of 1024
		if u := sizeUnits[i]; float64(*s) >= u.bytes {
			return strconv.FormatFloat(float64(*s)/u.bytes, 'g', 4, 64) + u.name
		}
	}
	return strconv.FormatInt(int64(*s), 10) + "B"
}

// Type implements pflag.Value.
func (*sizeValue) Type() string { return "size" }

// durationValue is a duration flag value that also accepts days, such as 30d or 12h.
type durationValue time.Duration

const day = 24 * time.Hour

// Set implements pflag.Value.
func (s *durationValue) Set(text string) error {
	if number, ok := strings.CutSuffix(text, "d"); ok {
		x, err := strconv.ParseFloat(number, 64)
		if err != nil || !(math.Abs(x) < float64(math.MaxInt64/day)) {
			return errDuration
		}
		*s = durationValue(x * float64(day))
		return nil
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return errDuration
	}
	*s = durationValue(d)
	return nil
}

var errDuration = errors.New("give a duration such as 30d, 12h or 90m")

func (s *durationValue) String() string {
	if d := time.Duration(*s); d > 0 && d%day == 0 {
		return strconv.Itoa(int(d/day)) + "d"
	}
	return time.Duration(*s).String()
}

// Type implements pflag.Value.
func (*durationValue) Type() string { return "time" }

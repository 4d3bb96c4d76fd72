package table

import "time"

// layouts are the formats that ParseTime accepts.
var layouts = []string{time.RFC3339Nano, "2006-01-02 15:04:05.999999999Z07:00", "2006-01-02 15:04:05.999999999", "2006-01-02T15:04:05.999999999", "2006-01-02 15:04", time.DateOnly}

// ParseTime reads a date, or a date and a time. They are in UTC unless a zone stands after them.
func ParseTime(text string) (at time.Time, err error) {
	for _, layout := range layouts {
		if at, err = time.Parse(layout, text); err == nil {
			return at, nil
		}
	}
	return at, err
}

// appendTime appends a time, in nanoseconds since 1970, as time.RFC3339Nano does, but three times
// as fast.
func appendTime(dst []byte, ns int64) []byte {
	seconds, nanos := ns/1e9, ns%1e9
	if nanos < 0 {
		seconds, nanos = seconds-1, nanos+1e9
	}
	days, clock := seconds/86400, seconds%86400
	if clock < 0 {
		days, clock = days-1, clock+86400
	}
	// Years that begin in March have their leap day at the end. The first day is in the year 0
	// here.
	days += 719468
	century := days * 4 / 146097
	if (century+1)*146097/4 <= days {
		century++
	}
	inCentury := days - century*146097/4
	year := (inCentury*4 + 3) / 1461
	inYear := inCentury - year*1461/4
	month := (inYear*5 + 2) / 153
	day := inYear - (month*153+2)/5 + 1
	year += century * 100
	month += 3
	if month > 12 {
		year, month = year+1, month-12
	}
	dst = appendTwo(appendTwo(dst, year/100), year%100)
	dst = appendTwo(append(dst, '-'), month)
	dst = appendTwo(append(dst, '-'), day)
	dst = appendTwo(append(dst, 'T'), clock/3600)
	dst = appendTwo(append(dst, ':'), clock/60%60)
	dst = appendTwo(append(dst, ':'), clock%60)
	if nanos > 0 {
		dst = append(dst, '.')
		for ; nanos > 0; nanos = nanos % 1e8 * 10 {
			dst = append(dst, byte('0'+nanos/1e8))
		}
	}
	return append(dst, 'Z')
}

func appendTwo(dst []byte, n int64) []byte { return append(dst, byte('0'+n/10), byte('0'+n%10)) }

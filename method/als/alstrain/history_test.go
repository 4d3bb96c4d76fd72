package alstrain

import (
	"reflect"
	"runtime"
	"testing"
)

// There are more users than the cores take at a time.
func TestAppendUsersEqualsOneAtATime(t *testing.T) {
	const users = 20_001
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	eventsOf := func(keys []uint64, user int) []uint64 {
		for i := range user % 7 {
			keys = append(keys, eventKey(uint32(user*i%5), float32(1+i)))
		}
		return keys
	}
	got, want := history{offsets: []uint32{0}}, history{offsets: []uint32{0}}
	got.appendUsers(users, eventsOf)
	for user := range users {
		want.appendUser(eventsOf(nil, user))
	}
	if !reflect.DeepEqual(got, want) {
		t.Error("the histories differ")
	}
}

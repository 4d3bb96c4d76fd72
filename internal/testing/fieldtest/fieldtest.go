// Package fieldtest tests hand-written conversions between two structs with the same content, such as
// a package's type and its protobuf message or JSON form. A test fills the source, converts it, and
// gets an error for each field that was not copied.
//
// Nested fields are named by their path, such as "Workers.Node", regardless of slices and pointers.
package fieldtest

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// Copy lists the intended differences between the source and the destination of a conversion. An entry applies to the
// field that it names, and to all nested fields that have no entry of their own.
type Copy struct {
	Renamed map[string]string // fields of the source that arrive under another name
	Left    map[string]string // fields of the source that do not arrive, and why
	Other   map[string]string // fields of the destination that do not come from the source, and where they do come from
}

// Filled returns a struct whose exported fields are all set, to distinct values. Slices have two elements.
func Filled[T any]() *T {
	x, last := new(T), 0
	fill(reflect.ValueOf(x).Elem(), &last)
	return x
}

func fill(v reflect.Value, last *int) {
	*last++
	switch {
	case v.Type() == reflect.TypeFor[time.Duration]():
		v.SetInt(int64(*last) * int64(time.Second))
	case isBytes(v.Type()):
		v.SetBytes(fmt.Append(nil, *last)) // which is JSON too
	case v.Kind() == reflect.Struct:
		for _, f := range reflect.VisibleFields(v.Type()) {
			if f.IsExported() && !f.Anonymous {
				fill(v.FieldByIndex(f.Index), last)
			} else if f.IsExported() && f.Type.Kind() == reflect.Pointer { // the fields that it promotes follow
				v.FieldByIndex(f.Index).Set(reflect.New(f.Type.Elem()))
			}
		}
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), last)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fill(v.Index(0), last)
		fill(v.Index(1), last)
	case v.Type() == reflect.TypeFor[map[string]int64]():
		v.Set(reflect.ValueOf(map[string]int64{"key": int64(*last)}))
	case v.Kind() == reflect.String:
		v.SetString(fmt.Sprint(*last))
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(int64(*last))
	case v.CanUint():
		v.SetUint(uint64(*last))
	case v.CanFloat():
		v.SetFloat(float64(*last))
	default:
		panic("fieldtest: no value for a field of type " + v.Type().String())
	}
}

func isBytes(t reflect.Type) bool {
	return t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8
}

// Check fails the test for each field of from whose value is missing in to, and for each field of to that has no source
// in from. from must come from Filled, and to is the result of converting it.
func (c Copy) Check(t testing.TB, from, to any) {
	t.Helper()
	for _, fault := range c.faults(from, to) {
		t.Error(fault)
	}
}

func (c Copy) faults(from, to any) (faults []string) {
	sent, got := valuesByPath(from), valuesByPath(to)
	due := map[string]bool{}
	for _, path := range slices.Sorted(maps.Keys(sent)) {
		if _, left := longestPrefixKey(c.Left, path); left {
			continue
		}
		name := path
		if old, renamed := longestPrefixKey(c.Renamed, path); renamed {
			name = c.Renamed[old] + path[len(old):]
		}
		due[name] = true
		if !slices.Equal(sent[path], got[name]) {
			faults = append(faults, fmt.Sprintf("%T.%s does not arrive in %T.%s: it was %v, and is %v there", from, path, to, name, sent[path], got[name]))
		}
	}
	for _, path := range slices.Sorted(maps.Keys(got)) {
		if _, other := longestPrefixKey(c.Other, path); !due[path] && !other {
			faults = append(faults, fmt.Sprintf("nothing of %T goes to %T.%s", from, to, path))
		}
	}
	return faults
}

// longestPrefixKey returns the longest key of the map that is either path itself or the path of an enclosing field.
func longestPrefixKey(of map[string]string, path string) (key string, ok bool) {
	for key = path; ; key = key[:strings.LastIndexByte(key, '.')] {
		if _, ok := of[key]; ok {
			return key, true
		}
		if !strings.Contains(key, ".") {
			return "", false
		}
	}
}

// valuesByPath returns the values of a struct's fields, as text, by their paths. A path through a slice has a value for
// each element.
func valuesByPath(of any) map[string][]string {
	all := map[string][]string{}
	collect(all, "", reflect.ValueOf(of), true)
	return all
}

func collect(all map[string][]string, path string, v reflect.Value, there bool) {
	kind := v.Kind()
	switch {
	case kind == reflect.Pointer && v.IsNil():
		collect(all, path, reflect.Zero(v.Type().Elem()), false)
	case kind == reflect.Pointer:
		collect(all, path, v.Elem(), there)
	case kind == reflect.Struct:
		for _, f := range reflect.VisibleFields(v.Type()) {
			if f.IsExported() && !f.Anonymous {
				field, err := v.FieldByIndexErr(f.Index)
				if err != nil { // it belongs to an embedded pointer that is nil
					field = reflect.Zero(f.Type)
				}
				collect(all, strings.TrimPrefix(path+"."+f.Name, "."), field, there && err == nil)
			}
		}
	case kind == reflect.Slice && !isBytes(v.Type()) && v.Len() == 0:
		collect(all, path, reflect.Zero(v.Type().Elem()), false)
	case kind == reflect.Slice && !isBytes(v.Type()):
		for i := range v.Len() {
			collect(all, path, v.Index(i), there)
		}
	case there:
		all[path] = append(all[path], comparableText(v))
	default:
		all[path] = append(all[path], []string{}...)
	}
}

// comparableText formats a value so that it is the same in every type that a conversion may give it. A
// duration may be converted to seconds or nanoseconds.
func comparableText(v reflect.Value) string {
	switch {
	case isBytes(v.Type()):
		return string(v.Bytes())
	case v.CanInt() && v.Int() >= int64(time.Second):
		return fmt.Sprint(time.Duration(v.Int()).Seconds())
	case v.CanInt(): // a duration too: nanoseconds that were filled as a number
		return fmt.Sprint(v.Int())
	}
	return fmt.Sprint(v)
}

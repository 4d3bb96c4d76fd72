package mongodb

import (
	"encoding/hex"
	"math"
	"strconv"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
)

// fieldWalker finds the fields of documents.
type fieldWalker struct{ name []byte }

// document calls do for each leaf field of a document. Nested fields are named by their dotted path, such as user.age.
func (w *fieldWalker) document(d bson.Raw, do func(name []byte, v bson.RawValue) error) error {
	elements, err := d.Elements()
	if err != nil {
		return err
	}
	before := len(w.name)
	defer func() { w.name = w.name[:before] }()
	for _, e := range elements {
		w.name = append(w.name[:before], e.Key()...)
		v := e.Value()
		if inner, ok := v.DocumentOK(); ok {
			w.name = append(w.name, '.')
			err = w.document(inner, do)
		} else {
			err = do(w.name, v)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// valueKinds is a set of kinds of values that a field has.
type valueKinds uint8

const (
	texts  valueKinds = 1 << iota
	longs             // integers beyond 2^53, which only a text holds
	others            // whose texts tell what they are
)

// isCategorical reports whether a field is categorical even if its values look like numbers: if it has only strings, or
// has integers beyond 2^53, which a float64 cannot hold.
func (k valueKinds) isCategorical() bool { return k&longs != 0 || k == texts }

func kindOf(v bson.RawValue) valueKinds {
	const exact = 1 << 53
	switch v.Type {
	case 0, bson.TypeNull, bson.TypeUndefined:
		return 0
	case bson.TypeString, bson.TypeObjectID, bson.TypeBinary:
		return texts
	case bson.TypeInt64:
		if x := v.Int64(); x > exact || x < -exact {
			return longs
		}
	}
	return others
}

// fieldCollector collects the field names of documents, in order of first occurrence.
type fieldCollector struct {
	walk  fieldWalker
	names []string
	seen  map[string]valueKinds
	// dotted says that a field itself has a dot in its name, for which the server has no
	// projection.
	dotted bool
}

func (l *fieldCollector) document(d bson.Raw) error {
	if err := l.walk.document(d, func(name []byte, v bson.RawValue) error {
		before, ok := l.seen[string(name)]
		if !ok {
			l.names = append(l.names, string(name))
		}
		l.seen[string(name)] = before | kindOf(v)
		return nil
	}); err != nil || l.dotted {
		return err
	}
	elements, err := d.Elements()
	for _, e := range elements {
		l.dotted = l.dotted || strings.Contains(e.Key(), ".")
	}
	return err
}

// projection returns a MongoDB projection that includes the named fields, or nil if whole documents must be fetched.
func (l *fieldCollector) projection(names []string) bson.D {
	if l.dotted {
		return nil
	}
	fields, seen := bson.D{}, map[string]bool{}
	for _, name := range names {
		if top, _, _ := strings.Cut(name, "."); top != "" && !seen[top] {
			seen[top] = true
			fields = append(fields, bson.E{Key: top, Value: 1})
		}
	}
	return fields
}

// appendText writes a value as a file of JSON lines would have it. ok is false if there is none.
func appendText(dst []byte, v bson.RawValue) (_ []byte, ok bool) {
	switch v.Type {
	case 0, bson.TypeNull, bson.TypeUndefined:
		return dst, false
	case bson.TypeString:
		return append(dst, v.StringValue()...), true
	case bson.TypeInt32:
		return strconv.AppendInt(dst, int64(v.Int32()), 10), true
	case bson.TypeInt64:
		return strconv.AppendInt(dst, v.Int64(), 10), true
	case bson.TypeDouble:
		x := v.Double()
		return strconv.AppendFloat(dst, x, 'g', -1, 64), !math.IsNaN(x)
	case bson.TypeDecimal128:
		x := v.Decimal128()
		return append(dst, x.String()...), !x.IsNaN()
	case bson.TypeBoolean:
		return strconv.AppendBool(dst, v.Boolean()), true
	case bson.TypeDateTime:
		return time.UnixMilli(v.DateTime()).UTC().AppendFormat(dst, "2006-01-02T15:04:05.999Z07:00"), true
	case bson.TypeObjectID:
		id := v.ObjectID()
		return hex.AppendEncode(dst, id[:]), true
	case bson.TypeBinary:
		_, data := v.Binary()
		return hex.AppendEncode(dst, data), true
	}
	return appendJSON(dst, v), true // arrays and rare types
}

// appendJSON writes a value as extended JSON.
func appendJSON(dst []byte, v bson.RawValue) []byte {
	const before, after = `{"v":`, `}` // only documents can be written
	text, err := bson.MarshalExtJSON(bson.D{{Key: "v", Value: v}}, false, false)
	if err != nil {
		return append(dst, v.String()...)
	}
	return append(dst, text[len(before):len(text)-len(after)]...)
}

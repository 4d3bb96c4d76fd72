package delta

import (
	"context"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"parley/datashard/connector/lake"
	"parley/internal/param"
	"parley/internal/storage/partition"
)

// deletionVector locates a deletion vector: the positions of the deleted rows of a data file.
type deletionVector struct {
	StorageType  string `json:"storageType"` // u: in a file of the table, p: in any file, i: in the log
	PathOrInline string `json:"pathOrInlineDv"`
	Offset       *int64 `json:"offset"`
	Size         int64  `json:"sizeInBytes"`
	Cardinality  int64  `json:"cardinality"`
}

func (v *deletionVector) id() string {
	id := v.StorageType + v.PathOrInline
	if v.Offset != nil {
		id += fmt.Sprintf("@%d", *v.Offset)
	}
	return id
}

// read returns the positions.
func (v *deletionVector) read(ctx context.Context, folder lake.Directory) (*roaring64.Bitmap, error) {
	name, inFile := folder.Name(), v.StorageType != "i"
	var data []byte
	var err error
	if inFile {
		data, name, err = v.fetch(ctx, folder)
	} else if data = decodeZ85(v.PathOrInline); data == nil || v.Size < 0 || int64(len(data)) < v.Size {
		err = param.Errorf(param.Corrupt, "%s: the log of the Delta table has a corrupt deletion vector: copy the table again", name)
	} else {
		data = data[:v.Size] // the rest fills up to whole groups of letters
	}
	if err != nil {
		return nil, err
	}
	set, err := lake.ReadVector(data, inFile)
	if err == nil && int64(set.GetCardinality()) != v.Cardinality {
		err = param.Errorf(param.Corrupt, "has a deletion vector of %d rows instead of %d", set.GetCardinality(), v.Cardinality)
	}
	if err != nil {
		return nil, param.Errorf(param.KindOf(err), "%s: %w", name, err)
	}
	return set, nil
}

// fetch reads a vector from its file, with its length before it and its CRC after it.
func (v *deletionVector) fetch(ctx context.Context, folder lake.Directory) (data []byte, name string, err error) {
	var path string
	switch v.StorageType {
	case "p":
		path = partition.Unescape(v.PathOrInline)
	case "u": // perhaps a directory, then a UUID as 20 letters
		before := v.PathOrInline[:max(0, len(v.PathOrInline)-20)]
		id := decodeZ85(v.PathOrInline[len(before):])
		if len(id) != 16 {
			return nil, "", param.Errorf(param.Corrupt, "%s: the log of the Delta table has an invalid deletion vector name: %q", folder.Name(), v.PathOrInline)
		}
		path = fmt.Sprintf("deletion_vector_%x-%x-%x-%x-%x.bin", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
		if before != "" {
			path = before + "/" + path
		}
	default:
		return nil, "", param.Errorf(param.Invalid, "%s: the Delta table has deletion vectors of the unknown storage type %q", folder.Name(), v.StorageType)
	}
	at := int64(0)
	if v.Offset != nil {
		at = *v.Offset
	}
	return lake.ReadRange(ctx, folder, path, at, v.Size+8, "the log of the table")
}

// z85Alphabet are the digits of Z85 (https://rfc.zeromq.org/spec/32).
const z85Alphabet = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#"

// decodeZ85 returns the bytes of a text in Z85, nil if it is none: five letters stand for four
// bytes.
func decodeZ85(text string) []byte {
	if len(text)%5 != 0 {
		return nil
	}
	data := []byte{}
	for ; text != ""; text = text[5:] {
		n := uint64(0)
		for i := range 5 {
			digit := strings.IndexByte(z85Alphabet, text[i])
			if digit < 0 {
				return nil
			}
			n = n*85 + uint64(digit)
		}
		if n>>32 != 0 {
			return nil
		}
		data = binary.BigEndian.AppendUint32(data, uint32(n))
	}
	return data
}

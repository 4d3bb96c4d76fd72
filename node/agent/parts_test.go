package agent

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// piecesOf returns a fetch function for the pieces of a text, after which it returns end. It tells asked of each offset.
func piecesOf(text string, end error, asked chan<- int64) func(int64, *[]byte) ([]byte, error) {
	return func(offset int64, buffer *[]byte) ([]byte, error) {
		*buffer = append((*buffer)[:0], text[offset:min(offset+5, int64(len(text)))]...)
		asked <- offset
		if len(*buffer) == 0 {
			return nil, end
		}
		return *buffer, nil
	}
}

func TestAheadReader(t *testing.T) {
	const text = "the vectors of some users"
	if err := iotest.TestReader(readAhead(piecesOf(text, nil, make(chan int64, 10))), []byte(text)); err != nil {
		t.Error(err)
	}

	lost, asked := errors.New("the trainer was lost"), make(chan int64, 10)
	r := readAhead(piecesOf(text, lost, asked))
	got := new(strings.Builder)
	io.CopyN(got, r, 1)
	if first, second := <-asked, <-asked; first != 0 || second != 5 {
		t.Errorf("after one byte, it has asked for the offsets %d and %d", first, second)
	}
	if _, err := io.Copy(got, r); !errors.Is(err, lost) || got.String() != text {
		t.Errorf("it reads %q, and ends with %v", got, err)
	}
}

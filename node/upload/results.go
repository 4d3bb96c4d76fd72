package upload

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/zeebo/xxh3"
)

// Results are the output files of one scoring job, which trainers keep until the client downloads them. It implements
// scoring.Spool.
type Results struct {
	client *Client
	name   string
}

// Results returns the results that a job stores under the name in its job.Uploads.Results.
func (c *Client) Results(name string) Results { return Results{c, name} }

func (r Results) nameOf(file string) string { return r.name + "." + digest(file) }

// Write stores a file. Only a node may call it.
func (r Results) Write(ctx context.Context, file string, write func(io.Writer) error) error {
	own := r.client.Own
	spool, err := own.Store.createTemp() // buffer on disk, since the holders need the size in advance
	if err != nil {
		return own.explainFull(err)
	}
	defer spool.close()
	hash := xxh3.New()
	w := bufio.NewWriterSize(io.MultiWriter(spool, hash), pieceBytes)
	if err := cmp.Or(write(w), w.Flush()); err != nil {
		return own.explainFull(err)
	}
	size, err := spool.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	stored, err := r.client.put(ctx, content{name: r.nameOf(file), hash: sum(hash), size: size,
		write: func(w io.Writer) error { return copyAll(w, io.NewSectionReader(spool, 0, size)) }})
	if err != nil {
		return fmt.Errorf("cannot keep the scores for download, because %w", err)
	}
	stored.close()
	return nil
}

// Copy writes a file to dst.
func (r Results) Copy(ctx context.Context, dst io.Writer, file string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	src, err := r.client.open(ctx, r.nameOf(file))
	if err != nil {
		return err
	}
	return copyAll(dst, src)
}

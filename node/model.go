package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/storage/source"
	"parley/internal/storage/tempdir"
)

// Model returns the local directory of a model: a directory is returned as it is; the
// objects of an s3:// URL are copied to a temporary directory within the given one
// (empty: that of the system), which end removes.
func (r *Remote) Model(ctx context.Context, name, within string) (dir string, end func(), err error) {
	if !strings.Contains(name, "://") {
		return name, func() {}, nil
	}
	if dir, err = tempdir.Make(within, "parley-model-"); err != nil {
		return "", nil, err
	}
	end = func() { tempdir.Remove(dir) }
	if err = r.download(ctx, name, dir); err != nil {
		end()
		return "", nil, err
	}
	return dir, end, nil
}

// ModelStamp returns a text that changes whenever an object of the model at a URL does.
func (r *Remote) ModelStamp(ctx context.Context, url string) (string, error) {
	found, err := r.modelObjects(ctx, url)
	var stamp strings.Builder
	for _, o := range found {
		fmt.Fprintln(&stamp, o.Name, o.Size, o.Tag)
	}
	return stamp.String(), err
}

// modelObjects lists a model's directory, which is at a URL or in the output there. Of an output with versions it
// lists the current one, which is whole even while the output's own model is being replaced.
func (r *Remote) modelObjects(ctx context.Context, url string) ([]source.Object, error) {
	url = strings.TrimRight(versions.Resolve(ctx, url, r.Checkpoints), "/")
	if there, err := r.remote.Exists(ctx, url+"/"+artifact.ModelFile); err != nil {
		return nil, err
	} else if !there {
		url += "/" + artifact.ModelDir
	}
	found, err := r.remote.List(ctx, url+"/")
	if err != nil {
		return nil, fmt.Errorf("model: %w", err)
	}
	return found, nil
}

func (r *Remote) download(ctx context.Context, url, dir string) error {
	found, err := r.modelObjects(ctx, url)
	if err != nil {
		return err
	}
	for _, o := range found {
		if err := r.downloadObject(ctx, o, filepath.Join(dir, path.Base(o.Name))); err != nil {
			return err
		}
	}
	return nil
}

func (r *Remote) downloadObject(ctx context.Context, o source.Object, to string) error {
	object, err := r.remote.Open(ctx, o)
	if err != nil {
		return err
	}
	defer object.Close()
	file, err := os.Create(to)
	if err != nil {
		return err
	}
	stream := object.Stream(ctx)
	_, err = io.Copy(file, stream)
	return errors.Join(err, stream.Close(), file.Close())
}

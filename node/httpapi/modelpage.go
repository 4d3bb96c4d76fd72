package httpapi

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/report/chart"
	"parley/predict/view"
)

// modelView shows what a model has learned. One of its fields is set.
type modelView struct {
	Effects []chart.HTML // as in parley model show --html
	Topics  string       // the document of parley topics --html
	Lacking string       // why there is nothing to show
}

// modelViews caches the latest views, since each takes a copy of its model. The lock is held while one is made, so
// that a node holds one copy at a time.
type modelViews struct {
	sync.Mutex
	latest []cachedView
}

type cachedView struct {
	job string
	*modelView
}

const (
	// A node does not draw models above maxViewedBytes, nor for longer than viewTimeout.
	maxViewedBytes, viewTimeout = 256 << 20, time.Minute
	cachedViews                 = 4
	shownItems                  = 30
)

var errTooLarge = errors.New("the model is too large to be drawn here: download it, and run parley model show or parley topics")

// modelPage shows the effects or topics of a model. They reveal its parameters, so it needs the rights of a download.
func (a *api) modelPage(w http.ResponseWriter, q *http.Request) {
	p, err := a.jobPageOf(q, "model")
	if err == nil {
		allowTime(w, 2*viewTimeout)
		p.Model, err = a.viewOf(q.Context(), p.Job)
	}
	if err != nil {
		a.showProblem(w, q, "job.html", err)
		return
	}
	show(w, http.StatusOK, "job.html", p)
}

func (a *api) viewOf(ctx context.Context, j *Job) (*modelView, error) {
	if why := j.whyNoModel(); why != "" {
		return &modelView{Lacking: why}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, viewTimeout)
	defer cancel()
	cache := &a.modelViews
	cache.Lock()
	defer cache.Unlock()
	if i := slices.IndexFunc(cache.latest, func(v cachedView) bool { return v.job == j.ID }); i >= 0 {
		return cache.latest[i].modelView, nil
	}
	dir, err := os.MkdirTemp(a.TempDir, "view-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	shown := new(modelView)
	switch m, err := a.copyModel(ctx, j.ID, dir); {
	case errors.Is(err, errTooLarge):
		shown.Lacking = errTooLarge.Error()
	case err != nil:
		return nil, err
	default:
		if err := shown.draw(m); param.KindOf(err) == param.Invalid {
			shown.Lacking = err.Error()
		} else if err != nil {
			return nil, err
		}
	}
	cache.latest = append(cache.latest[max(0, len(cache.latest)-cachedViews+1):], cachedView{j.ID, shown})
	return shown, nil
}

func (a *api) copyModel(ctx context.Context, id, dir string) (*artifact.Model, error) {
	return artifact.Receive(dir, false, func(create func(string) (io.WriteCloser, error)) error {
		files, total := map[string]io.WriteCloser{}, int64(0)
		err := a.Models.FetchModel(ctx, id, func(name string, size int64, piece []byte) (err error) {
			total += int64(len(piece))
			if max(total, size) > maxViewedBytes {
				return errTooLarge
			}
			if files[name] == nil {
				f, err := create(name)
				if err != nil {
					return err
				}
				files[name] = f
			}
			_, err = files[name].Write(piece)
			return err
		})
		for _, f := range files {
			err = errors.Join(err, f.Close())
		}
		return err
	})
}

func (v *modelView) draw(m *artifact.Model) (err error) {
	if b, ok := view.Of(m.Kind).(view.Browser); ok {
		v.Topics, err = b.Browse(m, "/web/topics")
		return err
	}
	learned, err := view.Of(m.Kind).Read(m, shownItems, true)
	v.Effects = learned.Page
	return err
}

// Package als is the model of implicit-feedback matrix factorization (Hu, Koren and Volinsky, "Collaborative Filtering
// for Implicit Feedback Datasets", 2008). The score of an item for a user is the dot product of their factors.
//
// A Solver computes a user's factors from those of the items, and an Index finds a user's top items and evaluates them.
// Training saves the item factors as the model's parameters, and the users as Data. Package predict/recommend opens the
// result as a Model. Users and items are indexes here; the feature transform maps their ids to these.
//
// index.go finds the top items with package internal/linalg/topk. solve.go computes a user's factors, which also folds
// in a user whom training has not seen.
//
// All types but IndexBuilder are safe for concurrent use.
package als

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"

	"parley/internal/artifact"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// These are the files that a saved model has besides its parameters. docs/formats/model.md describes them.
const (
	usersFile     = "users.safetensors"
	objectiveFile = "objective.json"
)

// Data is the part of a saved model other than the item factors: the objective, and each user's factors and events.
type Data struct {
	Objective Objective
	// UserFactors has the shape [users, rank]. They are stored because solving for a user's factors on demand would
	// take longer than finding the user's top items.
	UserFactors []float32
	// User u has training events with the items Seen[Offsets[u]:Offsets[u+1]], which are in strictly ascending order.
	Offsets, Seen []uint32
	// Weights has the summed weight of the events of each of Seen. It is nil if all of them count like the weight 1, or
	// if LacksWeights is set: releases up to 0.6.0 stored none.
	Weights      []float32
	LacksWeights bool
}

// Users returns the number of users.
func (d *Data) Users() int { return len(d.Offsets) - 1 }

func (d *Data) seenBy(user int) []uint32 { return d.Seen[d.Offsets[user]:d.Offsets[user+1]] }

// AddFiles adds the objective to the files of a model, and returns the file of its users. The caller sets its Fill,
// which writes UserFactors, Offsets, Seen and Weights. pairs is the length of Seen, and weights that of Weights.
func AddFiles(files map[string][]byte, o Objective, users, rank, pairs, weights int) (artifact.TensorStream, error) {
	var err error
	files[objectiveFile], err = json.Marshal(o)
	return artifact.TensorStream{Name: usersFile, Tensors: []artifact.Tensor{
		{Name: "factors", DType: artifact.Float32, Shape: []int64{int64(users), int64(rank)}},
		{Name: "offsets", DType: artifact.Uint32, Shape: []int64{int64(users) + 1}},
		{Name: "seen", DType: artifact.Uint32, Shape: []int64{int64(pairs)}},
		{Name: "weights", DType: artifact.Float32, Shape: []int64{int64(weights)}},
	}}, err
}

// Model is a saved model. Its factors and seen items are valid only while it is reachable.
type Model struct {
	Data
	Rank        int
	ItemFactors []float32 // [items, rank]
	Popularity  []float32 // for each item, the fraction of the users who have an event with it

	copies *artifact.DiskCopies // nil if the model is on the heap
}

// Open reads a saved model. It validates sizes and indexes, but not the files' hashes. limit is the memory that the
// process may use, or 0. If the model and an index would take over half of it, they are kept in temporary files. The
// error is param.Full if that fails, and otherwise param.Corrupt.
func Open(stored *artifact.Model, limit int64) (*Model, error) {
	m := &Model{Rank: stored.Sizes().Factors}
	size, _ := stored.Bytes() // reading reports a missing file
	size += 4 * stored.Columns * int64(m.Rank)
	if limit > 0 && size > limit/2 {
		m.copies = new(artifact.DiskCopies)
	}
	err := cmp.Or(m.readItems(stored), m.readUsers(stored), m.readObjective(stored))
	switch full := param.KindOf(err) == param.Full; {
	case full && size <= limit: // it is worth trying without the disk
		return Open(stored, 0)
	case full:
		return nil, fmt.Errorf("%s is too large for the memory, and %w", stored.Dir(), err)
	case err == nil:
		err = m.check(int(stored.Columns))
	}
	if err != nil {
		return nil, param.Errorf(param.Corrupt, "%s: the model is damaged: %w: copy it again", stored.Dir(), err)
	}
	counts := make([]uint32, stored.Columns)
	for _, item := range m.Seen {
		counts[item]++
	}
	m.Popularity = buffer.Map(counts, func(n uint32) float32 { return float32(float64(n) / float64(m.Users())) })
	return m, nil
}

func (m *Model) readItems(stored *artifact.Model) error {
	file, err := stored.Params()
	if err != nil {
		return err
	}
	defer file.Close() // the error does not matter, since the file was only read
	return readTensor(&m.ItemFactors, file, "factors", artifact.Float32, m.copies)
}

func readTensor[T float32 | uint32](dst *[]T, file *artifact.TensorFile, name string, kind artifact.DType, copies *artifact.DiskCopies) error {
	data, err := file.Data(name, kind, copies)
	*dst = buffer.View[T](data)
	if err != nil && copies != nil && param.KindOf(err) != param.Corrupt {
		return param.Errorf(param.Full, "copying it to a temporary file failed: %w: set TMPDIR to a disk with room for the model", err)
	}
	return err
}

func (m *Model) readUsers(stored *artifact.Model) error {
	file, err := artifact.OpenTensors(filepath.Join(stored.Dir(), usersFile))
	if err != nil {
		return err
	}
	defer file.Close() // the error does not matter, since the file was only read
	return cmp.Or(readTensor(&m.UserFactors, file, "factors", artifact.Float32, m.copies),
		readTensor(&m.Offsets, file, "offsets", artifact.Uint32, m.copies),
		readTensor(&m.Seen, file, "seen", artifact.Uint32, m.copies), m.readWeights(file))
}

func (m *Model) readWeights(file *artifact.TensorFile) error {
	tensors := file.Tensors()
	i := slices.IndexFunc(tensors, func(t artifact.Tensor) bool { return t.Name == "weights" })
	m.LacksWeights = i < 0
	if m.LacksWeights || tensors[i].Elements() == 0 {
		return nil
	}
	return readTensor(&m.Weights, file, "weights", artifact.Float32, m.copies)
}

func (m *Model) readObjective(stored *artifact.Model) error {
	text, err := stored.Read(objectiveFile)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, &m.Objective); err != nil {
		return fmt.Errorf("%s: %w", objectiveFile, err)
	}
	return nil
}

// check returns an error if the model's sizes are inconsistent, a factor is not finite, or an index is out of range.
func (m *Model) check(items int) error {
	switch users := m.Users(); {
	case min(m.Rank, users, items) < 1 || len(m.UserFactors) != users*m.Rank || len(m.ItemFactors) != items*m.Rank:
		return fmt.Errorf("its factors are not those of %d users and %d items at rank %d", users, items, m.Rank)
	case !linalg.Finite(m.ItemFactors) || !linalg.Finite(m.UserFactors):
		return errors.New("a factor is not finite")
	case m.Offsets[0] != 0 || !slices.IsSorted(m.Offsets) || int(m.Offsets[users]) != len(m.Seen):
		return fmt.Errorf("%s: the offsets do not match the seen items", usersFile)
	case m.Weights != nil && (len(m.Weights) != len(m.Seen) || !linalg.Finite(m.Weights) || slices.Min(m.Weights) < 0):
		return fmt.Errorf("%s: not every seen item has a valid weight", usersFile)
	}
	for user := range m.Users() {
		seen := m.seenBy(user)
		if len(seen) > 0 && (!linalg.Ascending(seen) || int(seen[len(seen)-1]) >= items) {
			return fmt.Errorf("%s: the items of user %d are out of order or out of range", usersFile, user)
		}
	}
	return nil
}

// Item returns the factors of an item.
func (m *Model) Item(item uint32) []float32 { return m.ItemFactors[int(item)*m.Rank:][:m.Rank] }

// Index returns an index of some candidates, as IndexBuilder.Add takes them. It is on disk if the model is.
func (m *Model) Index(candidates []uint32, vector func(item uint32) []float32) *Index {
	defer runtime.KeepAlive(m)
	b := IndexBuilder{Rank: m.Rank}
	if m.copies != nil {
		copies := &artifact.DiskCopies{Dir: m.copies.Dir}
		b.Keep = copies.Keep
	}
	b.Add(0, m.Popularity, candidates, vector)
	return b.Finish()
}

// User returns the query for a user's recommendations. The index -1 stands for an unknown user, whose query returns the
// most popular items.
func (m *Model) User(user int) Query {
	if user < 0 {
		return Query{}
	}
	return Query{Vector: m.UserFactors[user*m.Rank:][:m.Rank], Seen: m.seenBy(user)}
}

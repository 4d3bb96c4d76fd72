// Package als is the model of implicit-feedback matrix factorization (Hu, Koren and Volinsky, "Collaborative Filtering
// for Implicit Feedback Datasets", 2008). The score of an item for a user is the dot product of their factors.
//
// A Solver computes a user's factors from those of the items, and an Index finds a user's top items and evaluates them.
// Training saves the item factors as the model's parameters, and the users as Data. Package predict/recommend opens the
// result as a Model. Users and items are indexes here; the feature transform maps their ids to these.
//
// All types are safe for concurrent use.
package als

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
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

// Data is the part of a saved model other than the item factors: the objective, and each user's factors and items.
type Data struct {
	Objective Objective
	// UserFactors has the shape [users, rank]. They are stored because solving for a user's factors on demand would
	// take longer than finding the user's top items.
	UserFactors []float32
	// User u has training events with the items Seen[Offsets[u]:Offsets[u+1]], which are in strictly ascending order.
	Offsets, Seen []uint32
}

// Users returns the number of users.
func (d *Data) Users() int { return len(d.Offsets) - 1 }

func (d *Data) seenBy(user int) []uint32 { return d.Seen[d.Offsets[user]:d.Offsets[user+1]] }

// AddFiles adds the extra files of a model to files, for artifact.Save. pairs is the length of Seen. It returns a
// zeroed Data for the caller to fill. Its slices are the memory of those files, which are most of a model, and are thus
// neither copied nor held twice.
func AddFiles(files map[string][]byte, o Objective, users, rank, pairs int) (*Data, error) {
	objective, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	var header bytes.Buffer
	_, err = artifact.NewWriter(&header, []artifact.Tensor{
		{Name: "factors", DType: artifact.Float32, Shape: []int64{int64(users), int64(rank)}},
		{Name: "offsets", DType: artifact.Uint32, Shape: []int64{int64(users) + 1}},
		{Name: "seen", DType: artifact.Uint32, Shape: []int64{int64(pairs)}},
	})
	if err != nil {
		return nil, err
	}
	file := make([]byte, header.Len()+4*(users*rank+users+1+pairs))
	copy(file, header.Bytes())
	files[usersFile], files[objectiveFile] = file, objective
	factors, indexes := file[header.Len():][:4*users*rank], buffer.View[uint32](file[header.Len()+4*users*rank:])
	return &Data{o, buffer.View[float32](factors), indexes[:users+1], indexes[users+1:]}, nil
}

// Model is a saved model in memory.
type Model struct {
	Data
	Rank        int
	ItemFactors []float32 // [items, rank]
	Popularity  []float32 // for each item, the fraction of the users who have an event with it
}

// Open reads a saved model. It validates sizes and indexes, but not the files' hashes. Any error is a param.Corrupt.
func Open(stored *artifact.Model) (*Model, error) {
	m := &Model{Rank: stored.Sizes().Factors}
	err := cmp.Or(m.readItems(stored), m.readUsers(stored), m.readObjective(stored))
	if err == nil {
		err = m.check(int(stored.Columns))
	}
	if err != nil {
		return nil, param.Errorf(param.Corrupt, "%s: the model is damaged: %w: copy it again", stored.Dir(), err)
	}
	counts := make([]uint32, stored.Columns)
	for _, item := range m.Seen {
		counts[item]++
	}
	for _, n := range counts {
		m.Popularity = append(m.Popularity, float32(float64(n)/float64(m.Users())))
	}
	return m, nil
}

func (m *Model) readItems(stored *artifact.Model) error {
	file, err := stored.Params()
	if err != nil {
		return err
	}
	defer file.Close() // the error does not matter, since the file was only read
	m.ItemFactors, err = file.Float32("factors")
	return err
}

func (m *Model) readUsers(stored *artifact.Model) error {
	file, err := artifact.OpenTensors(filepath.Join(stored.Dir(), usersFile))
	if err != nil {
		return err
	}
	defer file.Close() // the error does not matter, since the file was only read
	if m.UserFactors, err = file.Float32("factors"); err != nil {
		return err
	}
	if m.Offsets, err = file.Uint32("offsets"); err != nil {
		return err
	}
	m.Seen, err = file.Uint32("seen")
	return err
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
	}
	for user := range m.Users() {
		seen := m.seenBy(user)
		if len(seen) > 0 && (!linalg.Ascending(seen) || int(seen[len(seen)-1]) >= items) {
			return fmt.Errorf("%s: the items of user %d are out of order or out of range", usersFile, user)
		}
	}
	return nil
}

// User returns the query for a user's recommendations. The index -1 stands for an unknown user, whose query returns the
// most popular items.
func (m *Model) User(user int) Query {
	if user < 0 {
		return Query{}
	}
	return Query{Vector: m.UserFactors[user*m.Rank:][:m.Rank], Seen: m.seenBy(user)}
}

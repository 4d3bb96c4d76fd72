package partition

import (
	"cmp"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/process/panics"
)

// Level is the entries of one directory.
type Level[F any] struct {
	Files []F
	// HasData says that one of Files is not empty. Without such a file, a directory is not a partition.
	HasData bool
	// Directories are the subdirectories that may be entered, as Lister takes them.
	Directories []string
}

// Lister lists one directory. Walk calls it from several goroutines.
type Lister[F any] func(directory string) (Level[F], error)

// concurrentLists bounds the directories that are listed at a time. Each takes a round trip to an object store.
const concurrentLists = 16

// mostRepeats ends a walk in a cycle of links. The reader rejects the files that have a key twice anyway.
const mostRepeats = 2

// Walk returns the files below a root, in no particular order. It lists no directory that the condition or the pin
// excludes. For Rules.Last it goes from the greatest value down, until it has found enough partitions with data. It may
// return more than Selector.Choose then keeps. If it has excluded all data, the error wraps ErrNone and names the
// dataset.
func Walk[F any](s *Selector, dataset, root string, list Lister[F]) ([]F, error) {
	w := &walker[F]{selector: s, list: list, slots: make(chan struct{}, concurrentLists)}
	found := w.visit(directory{name: root})
	if found.err == nil && !found.hasData && len(found.skipped) > 0 {
		var values []string
		for _, p := range found.skipped {
			values = append(values, p.Values[0])
		}
		return nil, s.noneError(dataset, found.skipped[0].Keys[0], values)
	}
	return found.files, found.err
}

type walker[F any] struct {
	selector *Selector
	list     Lister[F]
	slots    chan struct{}
}

type directory struct {
	name string
	path Path
}

// subtree is what was found below a directory.
type subtree[F any] struct {
	files   []F
	hasData bool
	skipped []Path // the partitions that were not entered
	err     error
}

func (t *subtree[F]) add(other subtree[F]) {
	t.files = append(t.files, other.files...)
	t.hasData = t.hasData || other.hasData
	t.skipped = append(t.skipped, other.skipped...)
	t.err = cmp.Or(t.err, other.err)
}

func (w *walker[F]) visit(d directory) subtree[F] {
	w.slots <- struct{}{}
	level, err := w.list(d.name)
	<-w.slots
	if err != nil {
		return subtree[F]{err: err}
	}
	found := subtree[F]{files: level.Files, hasData: level.HasData}
	var ranked, others []directory
	for _, name := range level.Directories {
		below := directory{name, d.path.Enter(path.Base(strings.TrimSuffix(filepath.ToSlash(name), "/")))}
		isPartition := len(below.path.Keys) > len(d.path.Keys)
		switch {
		case isPartition && d.path.repeats() > mostRepeats:
		case isPartition && !w.selector.admits(below.path):
			found.skipped = append(found.skipped, below.path)
		case isPartition && len(d.path.Keys) == 0 && w.selector.last() > 0:
			ranked = append(ranked, below)
		default:
			others = append(others, below)
		}
	}
	found.add(w.visitAll(others))
	found.add(w.visitLast(ranked))
	return found
}

func (w *walker[F]) visitAll(directories []directory) subtree[F] {
	return inParallel(len(directories), func(i int) subtree[F] { return w.visit(directories[i]) })
}

// inParallel joins the results of n calls, in their order.
func inParallel[F any](n int, visit func(i int) subtree[F]) (all subtree[F]) {
	each := make([]subtree[F], n)
	var group panics.WaitGroup
	for i := range n {
		group.Go(func() { each[i] = visit(i) })
	}
	group.Wait()
	for _, t := range each {
		all.add(t)
	}
	return all
}

// visitLast visits as many of the greatest outermost partitions as it takes to find Rules.Last with data.
func (w *walker[F]) visitLast(directories []directory) (found subtree[F]) {
	if len(directories) == 0 {
		return found
	}
	key := directories[0].path.Keys[0]
	byValue, values := map[string][]directory{}, []string{}
	for _, d := range directories {
		value := d.path.Values[0]
		byValue[value] = append(byValue[value], d)
		values = append(values, value)
	}
	values, order := w.selector.sort(key, values)
	// In the other orders, how two values compare depends on which further ones have data.
	isSettled := order == ByNumber || order == ByTime || order == ByText
	if !isSettled || slices.ContainsFunc(directories, func(d directory) bool { return d.path.Keys[0] != key }) {
		return w.visitAll(directories)
	}
	for wanted := w.selector.last(); wanted > 0 && len(values) > 0 && found.err == nil; {
		next := values[max(0, len(values)-wanted):]
		values = values[:len(values)-len(next)]
		hasData := make([]bool, len(next))
		found.add(inParallel(len(next), func(i int) subtree[F] {
			below := w.visitAll(byValue[next[i]])
			hasData[i] = below.hasData
			return below
		}))
		for _, has := range hasData {
			if has {
				wanted--
			}
		}
	}
	return found
}

package custom

import (
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"slices"

	"parley/internal/job"
	"parley/internal/parse/cell"
	"parley/internal/usermodel/code"
	"parley/internal/usermodel/modelprocess"
)

// pythonVariable names the interpreter for a job without model.python, and for saved models.
const pythonVariable = "PARLEY_PYTHON"

// isEarlier reports whether a job began under a release up to 0.7.0. Its model keeps the rules of that release.
func isEarlier(j *job.Job) bool { return j.Data.Rules.IsFrozen() }

// programOf says how the model of a job is started from the copy of its files.
func programOf(j *job.Job) modelprocess.Program {
	m := &j.Model
	p := modelprocess.Program{Python: cmp.Or(m.Python, os.Getenv(pythonVariable)), Seed: j.Run.Seed,
		Tables: slices.Sorted(maps.Keys(m.Tables)), Columns: namedColumns(j), Timeout: m.BatchTimeout(),
		Paths: map[string]string{}}
	files := m.CodeFiles()
	for _, file := range files {
		p.Paths[code.Name(file, files)] = file
	}
	file, name := m.TorchModule()
	if file == "" {
		p.Command = m.EntryPoint()
		return p
	}
	p.TorchFile, p.TorchName = code.Name(file, files), name
	p.OnGPU = m.Device == job.CUDA
	p.Precision = m.Precision
	p.Parents = len(parentsOf(j))
	p.Read = numberColumns(j)
	p.Methods = m.Retrieval.Methods()
	p.Earlier = isEarlier(j)
	p.Args = map[string]json.RawMessage{}
	for name, value := range m.Args {
		p.Args[name] = json.RawMessage(value)
	}
	p.TableColumns = map[string][]string{}
	for name, columns := range m.Tables {
		p.TableColumns[name] = columns
	}
	return p
}

// parentsOf returns the directories within which the copy of a job's files is made.
func parentsOf(j *job.Job) []string {
	if j.Model.Torch == "" || isEarlier(j) {
		return nil
	}
	return code.Parents(j.Model.CodeFiles())
}

// namedColumns returns the columns that a job names for its model, sorted.
func namedColumns(j *job.Job) []string {
	names := slices.Collect(maps.Keys(j.Model.Lengths))
	for _, columns := range j.Model.Tables {
		names = append(names, columns...)
	}
	for _, f := range j.Data.Features {
		names = append(names, f.Columns()...)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == job.AllKeys })
	slices.Sort(names)
	return slices.Compact(names)
}

// numberColumns returns the columns that data.read makes numbers, sorted.
func numberColumns(j *job.Job) []string {
	names := slices.Sorted(maps.Keys(j.Data.Read))
	return slices.DeleteFunc(names, func(name string) bool { return !cell.Reading(j.Data.Read[name]).IsNumber() })
}

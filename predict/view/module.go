package view

import (
	"fmt"
	"path/filepath"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/report/chart"
	"parley/internal/report/display"
	"parley/internal/usermodel"
)

// moduleView shows what the user's own model reads, has and returns. It runs none of the model's code.
type moduleView struct{ general }

func (v moduleView) Words(j *job.Job, r *artifact.Report) Words {
	w := v.general.Words(j, r)
	w.Model = fmt.Sprintf("your own model (%s)", programOf(&j.Model))
	w.Columns = "input values"
	w.UseFlags = " --allow-exec"
	return w
}

// programOf names the code of a model, without the directory that it had in training.
func programOf(m *job.Model) string {
	if len(m.Command) > 0 {
		return strings.Join(append([]string{filepath.Base(m.Command[0])}, m.Command[1:]...), " ")
	}
	return filepath.Base(m.Torch)
}

func (moduleView) Read(m *artifact.Model, _ int, _ bool) (Learned, error) {
	j, err := m.MadeBy()
	if err != nil || j.Model.Module == nil || j.Model.Module.Encoding == nil {
		return Learned{}, err
	}
	module := j.Model.Module
	l := Learned{Subject: "Model"}
	add := func(title string, header []string, rows [][]string) {
		if len(rows) == 0 {
			return
		}
		l.Page = append(l.Page, chart.Card(title, chart.Table(header, rows)))
		table := l.newTable()
		display.Fprintf(table, "\n%s\n", strings.ToLower(title))
		for _, row := range rows {
			display.Fprintf(table, "  %s\t%s\n", display.Printable(row[0]), display.Printable(row[1]))
		}
	}
	add("Code", []string{"key", "value"}, codeRows(j, m))
	add("Inputs", []string{"column", "type"}, buffer.Map(module.Encoding.Inputs, func(in usermodel.Input) []string {
		return []string{in.Name, describeInput(in, module.Encoding)}
	}))
	add("Tables", []string{"name", "size"}, buffer.Map(module.Tables, func(t usermodel.Table) []string {
		ids := module.TableRows(t.Name) - usermodel.FirstIDRow
		return []string{t.Name, fmt.Sprintf("%s, width %d", display.Plural(ids, "id"), t.Width)}
	}))
	add("Outputs", []string{"name", "shape"}, buffer.Map(module.Outputs, func(o usermodel.Output) []string {
		if len(o.Shape) == 0 {
			return []string{o.Name, "a number"}
		}
		return []string{o.Name, fmt.Sprint("an array of the shape ", o.Shape)}
	}))
	return l, nil
}

// codeRows says what --allow-exec would run.
func codeRows(j *job.Job, m *artifact.Model) [][]string {
	rows := [][]string{{"torch", j.Model.Torch}}
	if len(j.Model.Command) > 0 {
		rows[0] = []string{"command", strings.Join(j.Model.Command, " ")}
	}
	if len(j.Model.Args) > 0 {
		rows = append(rows, []string{"args", strings.Join(j.Model.EntryPoint()[1:], ", ")})
	}
	if j.Model.Python != "" {
		rows = append(rows, []string{"python", j.Model.Python})
	}
	return append(rows, []string{artifact.CodeFile, "SHA-256 " + m.Files[artifact.CodeFile]})
}

func describeInput(in usermodel.Input, e *usermodel.Encoding) string {
	text := string(in.Type)
	if in.Length > 0 {
		text = fmt.Sprintf("%d %ss", in.Length, in.Type)
	}
	if in.Type == usermodel.ID && in.Dictionary >= 0 && in.Dictionary < len(e.Dictionaries) {
		text += " of " + strings.Join(e.Dictionaries[in.Dictionary].Tables, " and ")
	}
	if in.LossOnly {
		text += ", only for the loss"
	}
	return text
}

package stream

import (
	"bytes"
	"context"
	"errors"
	"io/fs"

	"parley/datashard"
	"parley/datashard/connector/objectstore"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/parse/charset"
	"parley/internal/storage/datafile"
)

func (d *directory) Read(ctx context.Context, s Segment) (*Data, error) {
	data := &Data{name: d.Path.Full(), format: d.Format, encoding: d.Encoding, files: datashard.Selection{Root: d.root}}
	data.Warnings = d.warnings()
	for _, r := range s.Ranges {
		if r.From.At == r.To.At {
			continue
		}
		err := d.readRange(ctx, data, r)
		if errors.Is(err, errRotating) {
			err = d.readRange(ctx, data, r)
		}
		if errors.Is(err, fs.ErrNotExist) {
			err = gone(d.Path.String(), r.Partition, r.From.At, "", "%s: was removed before its bytes %d to %d were learned: "+
				"restore it, and keep files until a model with their rows is published", d.root+r.Partition, r.From.At, r.To.At)
		}
		if err != nil {
			return nil, errors.Join(unreadable(err), data.Close())
		}
	}
	return data, nil
}

func (d *directory) warnings() []param.Warning {
	d.mu.Lock()
	defer d.mu.Unlock()
	return datafile.SkippedWarning(d.skipped, "are links, tables or unreadable", "copy their rows if they are needed")
}

func (d *directory) readObject(ctx context.Context, data *Data, r Range) error {
	file, err := d.open(ctx, r.Partition)
	if err != nil {
		return err
	}
	data.closers = append(data.closers, file)
	if file.Size() != r.To.At {
		return errRewritten(file.Name())
	}
	data.add(file, nil)
	return nil
}

func (d *directory) readRange(ctx context.Context, data *Data, r Range) error {
	if d.remote {
		return d.readObject(ctx, data, r)
	}
	path, from, to := d.root+r.Partition, markOf(r.From), markOf(r.To)
	file, err := d.locate(ctx, r.Partition, to)
	if err != nil {
		return err
	}
	data.closers = append(data.closers, file)
	if from.skip > 0 {
		text, err := d.textOf(file)
		if err != nil {
			return err
		}
		data.closers = append(data.closers, text)
		from.at = from.skip
		part, err := d.partOf(newSection(path, text, text.Size()), from)
		part.name = annotated(plainName(path), "decompressed")
		part.addTo(data)
		return err
	}
	part, err := d.partOf(newSection(path, file, to.at), from)
	if err == nil && to.lines > 0 { // copytruncate may empty the file while its lines are decoded
		err = part.load(file, to)
		data.size.Memory += part.Size()
	}
	if err == nil {
		part.addTo(data)
	}
	return err
}

// filePart is the rows of a file from a mark on, after the file's header.
type filePart struct {
	section
	place    func(line int64) Place
	rejected []Rejected
}

func (d *directory) partOf(file section, from fileMark) (p filePart, err error) {
	if from.at == 0 {
		return filePart{section: file}, nil
	}
	var header []byte
	head, err := bytesAt(file, 0, datafile.HeadBytes)
	if err == nil && job.IsDelimited(d.lineFormat(plainName(file.name), head)) {
		header, err = d.headerOf(file, from.at)
	}
	if mark := []byte("\uFEFF"); len(header) == 0 && charset.Of(nil, d.Encoding) != "" && bytes.HasPrefix(head, mark) {
		header = mark // which overrules the encoding for this part too
	}
	before, _ := bytesAt(file, from.at-1, from.at)
	if string(before) != "\n" { // the rest of a line that was read
		s := newRowScanner(file, from.at, file.Size(), "")
		lines, _ := s.next() // the file was just read, and the rest need not end yet
		if rest := bytes.TrimSpace(s.row); len(rest) > 0 {
			p.rejected = []Rejected{{Place: placeInFile(file.name, from.lines+1), Text: excerpt(rest),
				Reason: "the line was continued after it had been read: write whole lines, or give the file a name that begins with a dot until it is complete"}}
		}
		from.at += int64(len(s.row))
		from.lines += lines
	}
	if from.at == file.Size() {
		header = nil
	}
	skipped := from.lines - int64(bytes.Count(header, []byte{'\n'}))
	p.section = newSection(file.name, prefixed{header, file, from.at}, int64(len(header))+file.Size()-from.at)
	p.place = func(line int64) Place { return placeInFile(file.name, line+skipped) }
	return p, err
}

// load reads the part into memory. It then checks that the file still has the bytes that were recorded for the part's
// end, since a file that was rotated meanwhile would have given other rows.
func (p *filePart) load(file objectstore.Object, end fileMark) error {
	text, err := bytesAt(p, 0, p.Size())
	if err != nil {
		return err
	}
	p.section = newSection(p.name, bytes.NewReader(text), int64(len(text)))
	found, err := end.isIn(file)
	if err == nil && !found {
		return errRotating
	}
	return err
}

func (p *filePart) addTo(data *Data) {
	data.Rejected = append(data.Rejected, p.rejected...)
	if p.Size() > 0 {
		data.add(p.section, p.place)
	}
}

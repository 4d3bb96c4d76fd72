package datashard

// likeFields returns the fields of jsonl rows that are read like those of Source.Like, whichever they have.
func (d *Dataset) likeFields() *jsonFields {
	like := d.source.Like
	if !d.infersFields() {
		return nil
	}
	return &jsonFields{Names: like.Names[:max(0, len(like.Names)-len(d.keyNames))], Kinds: like.Kinds}
}

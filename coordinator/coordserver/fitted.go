package coordserver

// This file packs the fitted data of a job for its checkpoints, and unpacks it for a job that resumes
// (docs/formats/checkpoint.md). The first file has the manifests, and the others are the parts that these name.

import (
	"slices"

	"parley/coordinator"
	"parley/internal/linalg/buffer"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/dictionary"
	parleyv1 "parley/proto/parley/v1"
)

// packFitted returns the files of the fitted data. test may be nil. inParts cuts a large transform into parts.
func packFitted(train, test *plan.Manifest, inParts func(plan.Manifest) *plan.Manifest) []*dictionary.Part {
	cut := inParts(*train.Unplaced())
	manifests := map[string][]byte{"train": rpc.PackManifest(cut)}
	if test != nil {
		manifests["test"] = rpc.PackManifest(inParts(*test.Unplaced()))
	}
	return append([]*dictionary.Part{dictionary.NewPart(packFiles(manifests))}, cut.Parts()...)
}

func encodeFittedFile(p *dictionary.Part) *parleyv1.FittedFile {
	return &parleyv1.FittedFile{Sha256: p.SHA256, Size: uint64(p.Size)}
}

// decodeRecalled converts the list of checkpoints, or a file of fitted data.
func decodeRecalled(m *parleyv1.Recalled) coordinator.RecallResponse {
	r := coordinator.RecallResponse{Found: buffer.Map(m.GetFound(), decodeFound), Err: m.GetFault().Err()}
	if r.Err != nil {
		return r
	}
	if m.GetFile() > 0 {
		r.Part = dictionary.NewPart(m.GetData())
	} else if len(m.GetData()) > 0 {
		r.Data, r.Err = unpackFitted(m.GetData())
	}
	return r
}

// unpackFitted reads the first file of fitted data.
func unpackFitted(file []byte) (*coordinator.FittedData, error) {
	manifests, err := rpc.UnpackFiles(file)
	if err != nil {
		return nil, err
	}
	d := new(coordinator.FittedData)
	if d.Train, err = rpc.UnpackManifest(manifests["train"]); err != nil {
		return nil, err
	}
	if packed, hasTest := manifests["test"]; hasTest {
		if d.Test, err = rpc.UnpackManifest(packed); err != nil {
			return nil, err
		}
	}
	d.Join = func(parts []*dictionary.Part) error {
		isNamed := func(p *dictionary.Part, name dictionary.PartName) bool { return p.PartName == name }
		if !slices.EqualFunc(parts, d.Train.PartNames(), isNamed) {
			return param.Errorf(param.Corrupt, "its dictionaries are those of another job")
		}
		return joinParts(d.Train, d.Test, parts)
	}
	return d, nil
}

package hals

import (
	"bytes"
	"math"
	"path/filepath"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/gemm"
	"parley/internal/param"
	"parley/method/nmf"
	"parley/method/topic"
)

// prior stands for the earlier model's documents in a warm start (model.init). With their W fixed, their objective near
// its minimum H₀ is about ½·tr((H - H₀)ᵀ·G·(H - H₀)), with the Hessian G = WᵀW + n·l2·I. In other jobs the prior is
// empty.
type prior struct {
	hessian []float64 // the k×k matrix G
	h       []float64 // the earlier parameters: H₀, and then the column sums of W
}

// newPrior returns a prior with room for a number of parameters.
func (m Method) newPrior(keys int) prior {
	if !m.updates() {
		return prior{}
	}
	return prior{make([]float64, m.topics()*m.topics()), make([]float64, keys)}
}

// pulledPrior is what a trainer has of the prior. Only worker 0 uses it.
type pulledPrior struct {
	hessian, totals []float64 // G, and the earlier column sums of W
	h, difference   []float32 // the tables of one chunk of H₀, and of H₀ - H
	moved           []float64 // (H - H₀)·(H - H₀)ᵀ
}

func (m Method) newPulledPrior() pulledPrior {
	if !m.updates() {
		return pulledPrior{}
	}
	k := m.topics()
	return pulledPrior{hessian: make([]float64, k*k), totals: make([]float64, k), moved: make([]float64, k*k),
		h: make([]float32, m.keysBelow(0, m.Tail))}
}

// addMoved adds a chunk of H to p.moved. p.h must have the same chunk.
func (p *pulledPrior) addMoved(h []float32, k int) {
	p.difference = append(p.difference[:0], p.h[:len(h)]...)
	linalg.SubFrom(p.difference, h)
	nmf.AddGram(p.moved, p.difference, k)
}

// addPriorSums adds the prior to a pass's sums, as if the earlier documents had been read.
func (p *contribution) addPriorSums() {
	linalg.AddScaled(p.sums.gram, p.prior.hessian, 1)
	linalg.AddScaled(p.totals, p.prior.totals, 1)
	p.loss += float64(linalg.Dot(p.prior.moved, p.prior.hessian) / 2)
}

// addPriorChunk does the same for the round's chunk of XᵀW. p.table must have been flushed.
func (p *contribution) addPriorChunk() {
	k := p.topics()
	terms := p.keysBelow(p.chunk, p.Tail) / k
	gemm.Float32(gemm.AsIs, gemm.AsIs, terms, k, k, p.prior.h, k, linalg.Singles(p.prior.hessian), k, p.table, k)
	p.flush()
}

// hessianFile is the model's file for the Hessian G of prior. It is separate from the parameters, so that earlier
// releases can still use the model.
const hessianFile = "hessian.safetensors"

// Hooks are the kind.Hooks of nmf.
type Hooks struct{ topic.Hooks }

// Finish adds the Hessian to a model's files.
func (Hooks) Finish(files map[string][]byte, j *job.Job, _ artifact.ModelDescription, result func(param.RangeID) ([]float32, error)) error {
	words, err := result(0)
	if err != nil || len(words) == 0 {
		return err
	}
	var out bytes.Buffer
	k := int64(j.Model.Topics)
	w, err := artifact.NewWriter(&out, []artifact.Tensor{{Name: "hessian", DType: artifact.Float32, Shape: []int64{k, k}}})
	if err != nil {
		return err
	}
	_ = w.Float32(linalg.Singles(linalg.FromWords(nil, words))) // Close returns this error too
	_, err = w.Close()
	files[hessianFile] = out.Bytes()
	return err
}

// Prior returns a saved model's Hessian G, for a warm start.
func (Hooks) Prior(m *artifact.Model) ([]float32, error) {
	if m.Files[hessianFile] == "" {
		return estimateHessian(m)
	}
	if _, err := artifact.Verify(m.Dir()); err != nil {
		return nil, err
	}
	file, err := artifact.OpenTensors(filepath.Join(m.Dir(), hessianFile))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	hessian := make([]float32, m.Sizes().Components*m.Sizes().Components)
	return hessian, file.ReadFloat32(hessian, "hessian", 0)
}

// estimateHessian approximates G by a diagonal matrix, for a model from a release that did not save it. The first
// rounds of training gave each topic h and its column w of W the same root mean square. If one document in k has the
// topic, its weight in that document is then ‖h‖·√(k/terms), and ‖w‖² is that weight times the sum of w.
func estimateHessian(m *artifact.Model) ([]float32, error) {
	keys, err := m.Keys()
	if err != nil {
		return nil, err
	}
	k := m.Sizes().Components
	gram, hessian := make([]float64, k*k), make([]float32, k*k)
	nmf.AddGram(gram, keys[:len(keys)-k], k)
	for i, total := range keys[len(keys)-k:] {
		hessian[i*k+i] = total * float32(math.Sqrt(gram[i*k+i]*float64(k)/float64(m.Columns)))
	}
	return hessian, nil
}

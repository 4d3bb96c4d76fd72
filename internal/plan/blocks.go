package plan

import "parley/internal/param"

// CodedRows is the number of rows from which full-batch methods keep a table as coded blocks. The blocks of a smaller
// table would be too short for their values to recur. It is a constant, since it determines the order of sums.
const CodedRows = 1 << 18

// Blocks divides the shards of a worker's pass into runs of at most maxRows rows, which must be enough for one shard.
// Each run lies within one evaluation unit.
func (p *Plan) Blocks(w param.Worker, maxRows int64) (blocks [][]Shard) {
	most := int(maxRows / p.Train.Shards[0].Rows)
	for part := range p.unitsOfPass() {
		shards := p.unitOfPass(p.PassOf(w, p.Train.Shards), part)
		n := (len(shards) + most - 1) / most
		for i := range n {
			blocks = append(blocks, shards[len(shards)*i/n:len(shards)*(i+1)/n])
		}
	}
	return blocks
}

// unitOfPass returns the shards of one of the evaluation units of a worker that has the shards own.
func (p *Plan) unitOfPass(own []Shard, part int) []Shard {
	parts := p.unitsOfPass()
	return own[len(own)*min(part, parts)/parts : len(own)*min(part+1, parts)/parts]
}

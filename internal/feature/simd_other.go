//go:build !amd64

package feature

import "parley/internal/rows/table"

func (murmurPrefix) hashWide([]uint32, *table.Column, uint32) int { return 0 }

func (*NumericCells) parseWide(*table.Column) {}

func hasTileKernels() bool { return false }

func (*tileSorter) sort(*slotMatrix, int) {}

// Command kernelgen writes Parley's AVX2 and AVX-512 kernels with avo, whose version this module's go.mod fixes: the
// assembly, and its Go declarations. Package neon has the kernels for arm64.
//
//	kernelgen OUTPUT_DIR
//
// scripts/generate.sh calls it. It runs in one goroutine, and its output depends only on its source.
//
// The table places in main.go lists each generated file with the functions that write it. Start there to find the
// generator of a kernel. Two files have what all generators share. An emitter (emitter.go)
// emits short sequences of instructions on virtual registers, which avo allocates. A kernel (kernel.go) is one assembly
// function: it adds the parameters and the loop over n elements. Every other file writes a family of kernels. A family
// that keeps registers of its own has a type that embeds kernel, such as updateKernel or tableKernel.
package main

package samebits

import (
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

type assemblyFile struct {
	name string
	text []byte
}

// generatedKernels returns the assembly that tools/kernelgen has written; scripts/generate.sh --check shows that it is
// current. Tests in that command's own package would compile it a second time, which takes about a minute.
func generatedKernels(t *testing.T) (files []assemblyFile) {
	t.Helper()
	const root = "../../.."
	err := filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && path != root && strings.HasPrefix(e.Name(), "."):
			return fs.SkipDir
		case strings.Contains(e.Name(), "kernels_") && strings.HasSuffix(path, ".s"):
			text, err := os.ReadFile(path)
			files = append(files, assemblyFile{path, text})
			return err
		}
		return nil
	})
	if err != nil || len(files) == 0 {
		t.Fatalf("found %d files with kernels: %v", len(files), err)
	}
	return files
}

// Fused instructions round once where the portable kernels round twice. The exception is linalg.SplitSquares, which
// calls math.FMA.
func TestNothingIsFused(t *testing.T) {
	exception := regexp.MustCompile(`(?s)TEXT ·splitSquaresAVX2\(.*?RET`)
	for _, f := range generatedKernels(t) {
		f.text = exception.ReplaceAll(f.text, nil)
		for _, fused := range []string{"VFMADD", "VFMSUB", "VFNMADD", "VFNMSUB", "VRCPPS", "VRSQRTPS", "FMLA", "FMLS"} {
			if bytes.Contains(f.text, []byte(fused)) {
				t.Errorf("%s has %s", f.name, fused)
			}
		}
	}
}

// avo gives out the registers 16 to 31 when the others are taken, although only AVX-512 has them. Processors with
// AVX-512 run such a kernel, and all others crash.
func TestAVX2KernelsNeedNoAVX512(t *testing.T) {
	name := regexp.MustCompile(`^\w+`)
	avx512 := regexp.MustCompile(`Requires:.*AVX512|\b([XY](1[6-9]|[23]\d)|Z\d+|K[0-7])\b`)
	kernels := 0
	for _, f := range generatedKernels(t) {
		if !strings.HasSuffix(f.name, "_amd64.s") {
			continue
		}
		for _, text := range strings.Split(string(f.text), "\n// func ")[1:] {
			kernels++
			if kernel, found := name.FindString(text), avx512.FindString(text); found != "" && !strings.HasSuffix(kernel, "AVX512") {
				t.Errorf("%s: %s has %q", f.name, kernel, found)
			}
		}
	}
	if kernels == 0 {
		t.Error("no kernels were found")
	}
}

// The NEON instructions that Go's assembler lacks are numbers with a comment. LLVM must agree that the two are the same.
func TestNEONEncodings(t *testing.T) {
	llvm := exec.Command("llvm-mc", "-triple=aarch64", "-show-encoding")
	if llvm.Err != nil {
		t.Skip(llvm.Err)
	}
	var words, comments []string
	for _, f := range generatedKernels(t) {
		for _, m := range regexp.MustCompile(`WORD \$0x(\w+) // (.*)`).FindAllStringSubmatch(string(f.text), -1) {
			words, comments = append(words, m[1]), append(comments, m[2])
		}
	}
	llvm.Stdin = strings.NewReader(strings.Join(comments, "\n"))
	output, err := llvm.Output()
	encodings := regexp.MustCompile(`\[0x(..),0x(..),0x(..),0x(..)]`).FindAllStringSubmatch(string(output), -1)
	if err != nil || len(words) == 0 || len(encodings) != len(words) {
		t.Fatalf("%d encodings for %d instructions: %v", len(encodings), len(words), err)
	}
	for i, b := range encodings {
		if want := b[4] + b[3] + b[2] + b[1]; words[i] != want {
			t.Fatalf("%s is encoded as %s, want %s", comments[i], words[i], want)
		}
	}
}

package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Fused instructions round once where the portable kernels round twice.
func TestNothingIsFused(t *testing.T) {
	files, err := generate()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		for _, fused := range []string{"VFMADD", "VFMSUB", "VFNMADD", "VFNMSUB", "VRCPPS", "VRSQRTPS"} {
			if bytes.Contains(f.text, []byte(fused)) {
				t.Errorf("%s has %s", f.name, fused)
			}
		}
	}
}

// avo gives out the registers 16 to 31 when the others are taken, although only AVX-512 has them. Processors with
// AVX-512 run such a kernel, and all others crash.
func TestAVX2KernelsNeedNoAVX512(t *testing.T) {
	files, err := generate()
	if err != nil {
		t.Fatal(err)
	}
	name := regexp.MustCompile(`^\w+`)
	avx512 := regexp.MustCompile(`Requires:.*AVX512|\b([XY](1[6-9]|[23]\d)|Z\d+|K[0-7])\b`)
	kernels := 0
	for _, f := range files {
		if !strings.HasSuffix(f.name, ".s") {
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

func TestCheck(t *testing.T) {
	root := t.TempDir()
	for _, p := range places {
		if err := os.MkdirAll(filepath.Join(root, p.folder), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := run(root, true); err == nil {
		t.Error("missing files pass")
	}
	if err := run(root, false); err != nil {
		t.Fatal(err)
	}
	if err := run(root, true); err != nil {
		t.Errorf("after writing: %v", err)
	}
	if err := os.WriteFile(filepath.Join(root, places[0].folder, "kernels_amd64.s"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := run(root, true); err == nil || !strings.Contains(err.Error(), "kernels_amd64.s is not") || strings.Contains(err.Error(), "amd64.go") {
		t.Errorf("after an edit: %v", err)
	}
}

package modelprocess

import (
	"path/filepath"
	"slices"
	"strings"
)

// inherited are the environment variables that a model process gets. A final * stands for any ending. It is a list of
// what is allowed, because nobody can list all the names under which secrets are kept.
var inherited = []string{
	"PATH", "HOME", "USER", "LOGNAME", "LANG", "LANGUAGE", "LC_*", "TZ", "TMPDIR", "XDG_CACHE_HOME",
	// These find the interpreter and its libraries.
	"PYTHON*", "VIRTUAL_ENV", "CONDA_PREFIX", "PYENV_ROOT", "PYENV_VERSION", "LD_LIBRARY_PATH", "DYLD_LIBRARY_PATH",
	"DYLD_FALLBACK_LIBRARY_PATH", "KMP_DUPLICATE_LIB_OK",
	// These choose the instruction set, so that unlike nodes can compute the same bits.
	"ATEN_CPU_CAPABILITY", "MKL_CBWR", "MKL_ENABLE_INSTRUCTIONS", "ONEDNN_MAX_CPU_ISA", "DNNL_MAX_CPU_ISA",
	"OPENBLAS_CORETYPE", "GODEBUG",
	// These choose the GPUs, and say how their memory is allocated.
	"CUDA_*", "PYTORCH_CUDA_ALLOC_CONF", "PYTORCH_ALLOC_CONF",
	// These find pretrained weights.
	"TORCH_HOME", "HF_HOME", "HF_ENDPOINT", "HF_HUB_*", "TRANSFORMERS_OFFLINE", "SSL_CERT_FILE", "SSL_CERT_DIR",
	"REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "http_proxy", "https_proxy", "no_proxy",
}

// secretWords exclude a variable that only a * has allowed.
var secretWords = []string{"TOKEN", "SECRET", "PASS", "KEY", "CREDENTIAL", "AUTH"}

// fixed gives a process one thread, since there is a process for each core and sums must have one order.
var fixed = []string{
	"OMP_NUM_THREADS=1", "MKL_NUM_THREADS=1", "OPENBLAS_NUM_THREADS=1", "VECLIB_MAXIMUM_THREADS=1", "GOMAXPROCS=1",
	"TOKENIZERS_PARALLELISM=false", "PYTHONHASHSEED=0", "PYTHONUNBUFFERED=1",
	"CUBLAS_WORKSPACE_CONFIG=:4096:8", // PyTorch's deterministic algorithms on a GPU require it
	// glibc would return the memory of each step's tensors to the kernel, and fault it in again for the next one.
	"MALLOC_MMAP_THRESHOLD_=33554432", "MALLOC_TRIM_THRESHOLD_=268435456",
}

// environment returns the variables of a model process, given those of this program. Of two with one name, the last
// applies.
func environment(own []string) (variables []string) {
	for _, variable := range own {
		name, value, _ := strings.Cut(variable, "=")
		hasLogin := strings.Contains(value, "@") && (strings.Contains(value, "://") || strings.HasSuffix(strings.ToUpper(name), "_PROXY"))
		if !isInherited(name) || hasLogin {
			continue
		}
		if name == "PYTHONPATH" && value != "" {
			value = absolutePaths(value)
		}
		variables = append(variables, name+"="+value)
	}
	return append(variables, fixed...)
}

func isInherited(name string) bool {
	if slices.Contains(inherited, name) {
		return true
	}
	isSecret := slices.ContainsFunc(secretWords, func(word string) bool { return strings.Contains(strings.ToUpper(name), word) })
	return !isSecret && slices.ContainsFunc(inherited, func(pattern string) bool {
		prefix, isPrefix := strings.CutSuffix(pattern, "*")
		return isPrefix && strings.HasPrefix(name, prefix)
	})
}

// absolutePaths keeps the meaning of a list of paths in another working directory.
func absolutePaths(list string) string {
	paths := filepath.SplitList(list)
	for i, path := range paths {
		if absolute, err := filepath.Abs(path); err == nil {
			paths[i] = absolute
		}
	}
	return strings.Join(paths, string(filepath.ListSeparator))
}

package lake

import (
	"strings"
)

// Scheme returns the scheme of a path that is a URL, in lowercase, and what is after it.
// file:/x and file:///x are the path /x, without a scheme. The schemes that Hadoop has for S3 are
// s3. Those for Azure are az: abfss://container@account.dfs.core.windows.net/x is az://container/x.
func Scheme(path string) (scheme, rest string) {
	before, rest, found := strings.Cut(path, ":")
	if !found || strings.Contains(before, "/") || len(before) < 2 {
		return "", path
	}
	switch scheme = strings.ToLower(before); scheme {
	case "file":
		if local, ok := strings.CutPrefix(rest, "//"); ok {
			rest = strings.TrimPrefix(local, "localhost")
		}
		return "", rest
	case "s3a", "s3n":
		scheme = "s3"
	case "abfs", "abfss", "wasb", "wasbs":
		scheme = "az"
	}
	if rest, found = strings.CutPrefix(rest, "//"); !found {
		return "", path
	}
	if container, behind, found := strings.Cut(rest, "@"); found && scheme == "az" && !strings.Contains(container, "/") {
		_, below, _ := strings.Cut(behind, "/")
		rest = container + "/" + below
	}
	return scheme, rest
}

package source

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"parley/internal/param"
)

// azureAccount holds the credentials and the endpoint for Azure Blob Storage.
type azureAccount struct {
	name      string
	key       []byte // signs requests; empty: none is signed
	signature string // a shared access signature, which is a query; or empty
	endpoint  string // without a / at its end
	source    string // origin of the credentials, for messages
}

// readAzureAccount reads the variables that the tools of Azure use. A connection string wins.
func readAzureAccount(getenv func(string) string) (*azureAccount, error) {
	a := &azureAccount{name: getenv("AZURE_STORAGE_ACCOUNT"), signature: getenv("AZURE_STORAGE_SAS_TOKEN")}
	key, from := getenv("AZURE_STORAGE_KEY"), "AZURE_STORAGE_KEY"
	if text := getenv("AZURE_STORAGE_CONNECTION_STRING"); text != "" {
		parts := map[string]string{}
		for part := range strings.SplitSeq(text, ";") {
			name, value, _ := strings.Cut(part, "=")
			parts[strings.ToLower(strings.TrimSpace(name))] = strings.TrimSpace(value)
		}
		a.name, a.signature, a.endpoint = parts["accountname"], parts["sharedaccesssignature"], parts["blobendpoint"]
		if a.endpoint == "" && a.name != "" {
			a.endpoint = cmp.Or(parts["defaultendpointsprotocol"], "https") + "://" + a.name + ".blob." + cmp.Or(parts["endpointsuffix"], "core.windows.net")
		}
		if a.endpoint == "" {
			return nil, param.Errorf(param.Invalid, "AZURE_STORAGE_CONNECTION_STRING has neither AccountName nor BlobEndpoint: copy it again; for an emulator, write BlobEndpoint=http://host:port/account;AccountName=account;AccountKey=key")
		}
		key, from = parts["accountkey"], "AZURE_STORAGE_CONNECTION_STRING"
	} else if a.name == "" {
		return nil, param.Errorf(param.Invalid, "az:// URLs need the name of a storage account: set AZURE_STORAGE_ACCOUNT, or AZURE_STORAGE_CONNECTION_STRING")
	} else {
		a.endpoint = "https://" + a.name + ".blob.core.windows.net"
	}
	a.endpoint, a.signature = strings.TrimRight(a.endpoint, "/"), strings.TrimPrefix(a.signature, "?")
	if u, err := url.Parse(a.endpoint); err != nil || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, param.Errorf(param.Invalid, "the address of the storage account in AZURE_STORAGE_ACCOUNT or AZURE_STORAGE_CONNECTION_STRING is invalid: give the account name, or BlobEndpoint=https://host")
	}
	var err error
	switch {
	case key != "":
		a.source, a.signature = "the key in "+from, ""
		if a.key, err = base64.StdEncoding.DecodeString(key); err != nil || a.name == "" {
			return nil, param.Errorf(param.Invalid, "%s has an invalid storage account key, or no account: copy it again", from)
		}
	case a.signature != "":
		a.source = "the shared access signature in " + strings.Replace(from, "_KEY", "_SAS_TOKEN", 1)
	default:
		a.source = "an anonymous request (neither AZURE_STORAGE_KEY nor AZURE_STORAGE_SAS_TOKEN is set)"
	}
	return a, nil
}

func (a *azureAccount) isAnonymous() bool { return len(a.key) == 0 && a.signature == "" }

// azureVersion is that of the REST API. Later ones write names in listings in another way.
const azureVersion = "2020-12-06"

// sign adds the API version to a request and, if there is a key, a Shared Key signature.
func (a *azureAccount) sign(req *http.Request) error {
	req.Header.Set("X-Ms-Version", azureVersion)
	if len(a.key) == 0 {
		return nil
	}
	req.Header.Set("X-Ms-Date", time.Now().UTC().Format(http.TimeFormat))
	mac := hmac.New(sha256.New, a.key)
	mac.Write([]byte(a.signed(req)))
	req.Header.Set("Authorization", "SharedKey "+a.name+":"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	return nil
}

// signedHeaders are those whose values a signature covers, in this order.
var signedHeaders = []string{"Content-Encoding", "Content-Language", "Content-Length", "Content-Md5", "Content-Type", "Date",
	"If-Modified-Since", "If-Match", "If-None-Match", "If-Unmodified-Since", "Range"}

// signed returns the string to sign.
func (a *azureAccount) signed(req *http.Request) string {
	lines := []string{req.Method}
	for _, name := range signedHeaders {
		lines = append(lines, req.Header.Get(name))
	}
	for _, name := range slices.Sorted(maps.Keys(req.Header)) {
		if strings.HasPrefix(name, "X-Ms-") {
			lines = append(lines, strings.ToLower(name)+":"+req.Header.Get(name))
		}
	}
	lines = append(lines, "/"+a.name+req.URL.EscapedPath())
	query := req.URL.Query()
	for _, name := range slices.Sorted(maps.Keys(query)) {
		lines = append(lines, strings.ToLower(name)+":"+strings.Join(query[name], ","))
	}
	return strings.Join(lines, "\n")
}

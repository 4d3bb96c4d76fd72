package source

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/service"

	"parley/internal/param"
)

// newAzureStore returns a client for the account in the variables that the tools of Azure use. A connection string wins.
func newAzureStore(getenv func(string) string, transport http.RoundTripper) (*azureStore, error) {
	options := new(service.ClientOptions)
	options.Transport = newHTTPClient(&transientTransport{transport})
	options.Retry.MaxRetries = -1
	options.PerCallPolicies = []policy.Policy{standardRange{}}
	if text := strings.TrimSpace(getenv("AZURE_STORAGE_CONNECTION_STRING")); text != "" {
		return azureByConnectionString(text, options)
	}
	return azureByAccount(getenv, options)
}

func azureByConnectionString(text string, options *service.ClientOptions) (*azureStore, error) {
	client, err := service.NewClientFromConnectionString(text, options)
	if err != nil {
		return nil, param.Errorf(param.Invalid, "AZURE_STORAGE_CONNECTION_STRING is invalid: %w: copy it again; for an emulator, write BlobEndpoint=http://host:port/account;AccountName=account;AccountKey=key", err)
	}
	u, err := url.Parse(client.URL())
	if err != nil || u.Host == "" || u.User != nil || u.Scheme != "http" && u.Scheme != "https" {
		return nil, param.Errorf(param.Invalid, "the address in AZURE_STORAGE_CONNECTION_STRING is invalid: give the account name, or BlobEndpoint=https://host")
	}
	if u.RawQuery != "" || u.ForceQuery {
		return &azureStore{client, "the shared access signature in AZURE_STORAGE_CONNECTION_STRING"}, nil
	}
	return &azureStore{client, "the key in AZURE_STORAGE_CONNECTION_STRING"}, nil
}

// azureAnonymous is the azureStore.source of a client without credentials.
const azureAnonymous = "an anonymous request (neither AZURE_STORAGE_KEY nor AZURE_STORAGE_SAS_TOKEN is set)"

func azureByAccount(getenv func(string) string, options *service.ClientOptions) (*azureStore, error) {
	name := getenv("AZURE_STORAGE_ACCOUNT")
	if name == "" {
		return nil, param.Errorf(param.Invalid, "az:// URLs need the name of a storage account: set AZURE_STORAGE_ACCOUNT, or AZURE_STORAGE_CONNECTION_STRING")
	}
	if !regexp.MustCompile(`^[A-Za-z0-9-]+$`).MatchString(name) { // it becomes part of a host name
		return nil, param.Errorf(param.Invalid, "AZURE_STORAGE_ACCOUNT is invalid: give only the name of the storage account")
	}
	address := "https://" + name + ".blob.core.windows.net/"
	if key := getenv("AZURE_STORAGE_KEY"); key != "" {
		credential, err := service.NewSharedKeyCredential(name, key)
		if err != nil {
			return nil, param.Errorf(param.Invalid, "AZURE_STORAGE_KEY has an invalid storage account key: copy it again")
		}
		client, err := service.NewClientWithSharedKeyCredential(address, credential, options)
		return &azureStore{client, "the key in AZURE_STORAGE_KEY"}, err
	}
	source := azureAnonymous
	if signature := strings.TrimPrefix(getenv("AZURE_STORAGE_SAS_TOKEN"), "?"); signature != "" {
		address += "?" + signature
		source = "the shared access signature in AZURE_STORAGE_SAS_TOKEN"
	}
	client, err := service.NewClientWithNoCredential(address, options)
	return &azureStore{client, source}, err
}

// standardRange sends a range as the header Range, where the client has its own x-ms-range. Azure takes both, but
// stallTransport and HTTP caches know only the first.
type standardRange struct{}

// Do implements [policy.Policy].
func (standardRange) Do(req *policy.Request) (*http.Response, error) {
	const own = "x-ms-range" // the client's spelling, which is not canonical
	header := map[string][]string(req.Raw().Header)
	if value, found := header[own]; found {
		header["Range"] = value
		delete(header, own)
	}
	return req.Next()
}

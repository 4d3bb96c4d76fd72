package source

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"parley/internal/param"
)

// azureStore reads az:// URLs through the REST API of Azure Blob Storage.
type azureStore struct {
	restClient
	account *azureAccount
}

func newAzureStore(getenv func(string) string, transport http.RoundTripper) (*azureStore, error) {
	account, err := readAzureAccount(getenv)
	return &azureStore{newRESTClient(transport), account}, err
}

// url returns the URL of an object, or of the container if the key is empty.
func (s *azureStore) url(at location, key string, query url.Values) string {
	address, more := s.account.endpoint+"/"+at.bucket, query.Encode()
	if key != "" {
		address += "/" + escaped(key)
	}
	if s.account.signature != "" {
		more = strings.TrimPrefix(more+"&"+s.account.signature, "&")
	}
	return address + "?" + more
}

func (s *azureStore) get(ctx context.Context, at location, tag string, from, to int64) (*rangeResponse, error) {
	a, header, err := s.part(ctx, at, s.url(at, at.key, nil), from, to, func(req *http.Request) error {
		if tag != "" {
			req.Header.Set("If-Match", tag)
		}
		return s.account.sign(req)
	})
	if err != nil {
		return nil, s.explain(at, err)
	}
	if strings.EqualFold(header.Get("X-Ms-Meta-Hdi_isfolder"), "true") { // in Data Lake accounts a directory is an empty blob
		a.body.Close()
		return nil, isFolder(at)
	}
	return a, nil
}

type blobListPage struct {
	Blobs struct {
		BlobPrefix []struct{ Name string }
		Blob       []struct {
			Name       string
			Properties struct {
				Size     int64  `xml:"Content-Length"`
				Tag      string `xml:"Etag"`
				Encoding string `xml:"Content-Encoding"`
				Modified string `xml:"Last-Modified"`
			}
			Metadata struct {
				Folder string `xml:"hdi_isfolder"` // "true" for the directories of accounts that have them
			}
		}
	}
	NextMarker string
}

func (s *azureStore) pages(at location, prefix string, deep bool) listPager {
	query := url.Values{"restype": {"container"}, "comp": {"list"}, "include": {"metadata"}}
	if prefix != "" {
		query.Set("prefix", prefix)
	}
	if !deep {
		query.Set("delimiter", "/")
	}
	return func(ctx context.Context) (found []listEntry, more bool, err error) {
		var page blobListPage
		if err := s.read(ctx, at, s.url(at, "", query), s.account.sign, &page); err != nil {
			return nil, true, s.explain(at, err)
		}
		for _, b := range page.Blobs.Blob {
			if p := b.Properties; b.Metadata.Folder != "true" {
				modified, _ := http.ParseTime(p.Modified) // zero if unknown
				found = append(found, listEntry{b.Name, p.Size, quoted(strings.Trim(p.Tag, `"`)), p.Encoding, modified})
			}
		}
		for _, directory := range page.Blobs.BlobPrefix {
			found = append(found, listEntry{key: directory.Name})
		}
		query.Set("marker", page.NextMarker)
		return found, page.NextMarker != "", nil
	}
}

// explain turns a statusError into an error that says what to do.
func (s *azureStore) explain(at location, err error) error {
	var r *statusError
	if !errors.As(err, &r) {
		return err
	}
	code := r.header.Get("X-Ms-Error-Code")
	switch {
	case code == "ContainerNotFound":
		return missing("%s: the account has no container %q: correct the URL, or AZURE_STORAGE_ACCOUNT if it is elsewhere", at.name, at.bucket)
	case code == "BlobNotFound":
		return missing("%s: there is no such object: correct the URL; to read everything under a prefix, end it with /", at.name)
	case r.status == http.StatusNotFound && s.account.isAnonymous():
		return missing("%s: there is no such object or container, or it is not public: correct the URL, or set AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN", at.name)
	case r.status == http.StatusPreconditionFailed:
		return retagged(at.name, "another version", "a new one")
	case code == "BlobArchived":
		return param.Errorf(param.Invalid, "%s: the object is in the archive tier: restore it first", at.name)
	case r.status == http.StatusUnauthorized, r.status == http.StatusForbidden, code == "PublicAccessNotPermitted":
		return param.Errorf(param.Invalid, "%s: the server denies access (%d %s) to %s: check the credentials and their permissions", at.name, r.status, code, s.account.source)
	}
	return param.Errorf(param.Invalid, "%s: the server rejected the request (%d %s): correct the URL", at.name, r.status, code)
}

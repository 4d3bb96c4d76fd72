package source

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/service"

	"parley/internal/param"
)

// azureStore reads az:// URLs with the client of Azure Blob Storage.
type azureStore struct {
	client *service.Client
	source string // origin of the credentials, for messages
}

// azureFolder is the metadata that marks an empty blob as a directory, in Data Lake accounts.
const azureFolder = "hdi_isfolder"

func (s *azureStore) get(ctx context.Context, at location, tag string, from, to int64) (*rangeResponse, error) {
	options := &blob.DownloadStreamOptions{Range: blob.HTTPRange{Offset: from, Count: to - from}}
	if tag != "" {
		options.AccessConditions = &blob.AccessConditions{
			ModifiedAccessConditions: &blob.ModifiedAccessConditions{IfMatch: new(azcore.ETag(tag))},
		}
	}
	var resp *http.Response
	ctx = policy.WithCaptureResponse(ctx, &resp)
	object := s.client.NewContainerClient(at.bucket).NewBlobClient(at.key)
	_, err := object.DownloadStream(ctx, options)
	if resp != nil && isUnsatisfiable(resp) {
		resp.Body.Close()
		options.Range = blob.HTTPRange{}
		_, err = object.DownloadStream(ctx, options)
	}
	if err != nil {
		return nil, s.explain(at, err)
	}
	if strings.EqualFold(resp.Header.Get("X-Ms-Meta-"+azureFolder), "true") {
		resp.Body.Close()
		return nil, isFolder(at)
	}
	found, err := ranged(at.name, resp)
	if err != nil {
		resp.Body.Close()
	}
	return found, err
}

func (s *azureStore) pages(at location, prefix string, deep bool) listPager {
	delimiter := "/"
	if deep {
		delimiter = ""
	}
	options := &container.ListBlobsHierarchyOptions{Prefix: &prefix, Include: container.ListBlobsInclude{Metadata: true}}
	return func(ctx context.Context) (found []listEntry, more bool, err error) {
		// A pager does not go on after an error, so each page gets a new one.
		page, err := s.client.NewContainerClient(at.bucket).NewListBlobsHierarchyPager(delimiter, options).NextPage(ctx)
		if err != nil {
			return nil, true, s.explain(at, err)
		}
		segment := orZero(page.Segment)
		for _, b := range segment.BlobItems {
			if orZero(b.Metadata[azureFolder]) == "true" {
				continue
			}
			p := orZero(b.Properties)
			tag := quoted(strings.Trim(string(orZero(p.ETag)), `"`))
			found = append(found, listEntry{orZero(b.Name), orZero(p.ContentLength), tag, orZero(p.ContentEncoding), orZero(p.LastModified).UTC()})
		}
		for _, directory := range segment.BlobPrefixes {
			found = append(found, listEntry{key: orZero(directory.Name)})
		}
		options.Marker = page.NextMarker
		return found, orZero(page.NextMarker) != "", nil
	}
}

// orZero returns the value of an optional field of a response.
func orZero[T any](field *T) (value T) {
	if field != nil {
		value = *field
	}
	return value
}

// explain turns an error of the client into one that is transient or final, and says what to do.
func (s *azureStore) explain(at location, err error) error {
	r, refused := errors.AsType[*azcore.ResponseError](err)
	if !refused {
		return classifyConnError(at.name, err)
	}
	code := bloberror.Code(r.ErrorCode)
	switch {
	case code == bloberror.ContainerNotFound:
		return missing("%s: the account has no container %q: correct the URL, or AZURE_STORAGE_ACCOUNT if it is elsewhere", at.name, at.bucket)
	case code == bloberror.BlobNotFound:
		return missing("%s: there is no such object: correct the URL; to read everything under a prefix, end it with /", at.name)
	case r.StatusCode == http.StatusNotFound && s.source == azureAnonymous:
		return missing("%s: there is no such object or container, or it is not public: correct the URL, or set AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN", at.name)
	case r.StatusCode == http.StatusPreconditionFailed:
		return retagged(at.name, "another version", "a new one")
	case code == bloberror.BlobArchived:
		return param.Errorf(param.Invalid, "%s: the object is in the archive tier: restore it first", at.name)
	case r.StatusCode == http.StatusUnauthorized, r.StatusCode == http.StatusForbidden, code == "PublicAccessNotPermitted":
		return param.Errorf(param.Invalid, "%s: the server denies access (%d %s) to %s: check the credentials and their permissions", at.name, r.StatusCode, code, s.source)
	}
	return param.Errorf(param.Invalid, "%s: the server rejected the request (%d %s): correct the URL", at.name, r.StatusCode, code)
}

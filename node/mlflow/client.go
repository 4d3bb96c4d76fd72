// Package mlflow logs jobs to an MLflow tracking server, by its REST API.
//
// [Client.Log] brings the server's run of one job up to date. It first reads what the server has, and sends only the
// rest, so it can be repeated after any failure and by any process. parley runs calls it for output directories. A
// [Tracker] calls it for the jobs of a coordinator, from a goroutine of its own, so that no job waits for the server.
//
// A Client is not safe for concurrent use.
package mlflow

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"parley/internal/job"
	"parley/internal/param"
)

// Config says where runs go.
type Config struct {
	URL        string // of the tracking server; it may have a user and a password
	Experiment string // its name; it is created if need be. Empty means DefaultExperiment
	// ExperimentID names an existing experiment, if Experiment is empty.
	ExperimentID string
	Workspace    string // empty for the server's default
	// Username and Password take precedence over the bearer Token, as in MLflow's own client.
	Username, Password, Token string
	Transport                 http.RoundTripper // nil is http.DefaultTransport
}

// DefaultExperiment is the name of the experiment unless the user gives one.
const DefaultExperiment = "parley"

const (
	requestTimeout = 20 * time.Second
	maxResponse    = 16 << 20 // bytes
)

// Client calls one tracking server.
type Client struct {
	config     Config
	base       string // the URL without credentials
	http       http.Client
	experiment string // its id, once it is known
}

// New checks a configuration, and sends nothing.
func New(c Config) (*Client, error) {
	u, err := url.Parse(c.URL)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || strings.ContainsAny(c.URL, "?#") || strings.Contains(u.Path, "@") {
		return nil, param.Errorf(param.Invalid, "%q is not the address of a tracking server, such as http://127.0.0.1:5000", shownURL(c.URL))
	}
	if u.User != nil {
		c.Username = u.User.Username()
		c.Password, _ = u.User.Password()
		u.User = nil
	}
	if c.Token = strings.TrimSpace(c.Token); c.ExperimentID == "" {
		c.Experiment = cmp.Or(c.Experiment, DefaultExperiment)
	}
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse } // a redirect would turn POST into GET
	return &Client{config: c, base: strings.TrimRight(u.String(), "/"), http: http.Client{Transport: c.Transport, Timeout: requestTimeout, CheckRedirect: stay}}, nil
}

// shownURL returns an address that may be malformed, without its credentials.
func shownURL(address string) string {
	if at := strings.LastIndexByte(address, '@'); at >= 0 && !strings.Contains(address, "://") {
		return "***" + address[at:]
	}
	return job.Location(address).String()
}

// URL returns the server's address, without credentials.
func (c *Client) URL() string { return c.base }

// serverError is a response other than 200.
type serverError struct {
	status  string
	Code    string `json:"error_code"`
	Message string `json:"message"`
}

func (e *serverError) Error() string {
	if e.Message == "" {
		return e.status
	}
	return e.status + ": " + truncate(e.Message, 500)
}

// hasCode reports whether the server has responded with an error_code.
func hasCode(err error, code string) bool {
	var e *serverError
	return errors.As(err, &e) && e.Code == code
}

// get and post call a method, such as runs/get. The error is param.Retryable if a later call may succeed.
func (c *Client) get(ctx context.Context, method, key, value string, reply any) error {
	return c.call(ctx, http.MethodGet, method, "?"+url.Values{key: {value}}.Encode(), nil, reply)
}

func (c *Client) post(ctx context.Context, method string, request map[string]any, reply any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return fmt.Errorf("%s: %w", method, err)
	}
	return c.call(ctx, http.MethodPost, method, "", body, reply)
}

func (c *Client) call(ctx context.Context, verb, method, query string, body []byte, reply any) error {
	q, err := http.NewRequestWithContext(ctx, verb, c.base+"/api/2.0/mlflow/"+method+query, bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("%s: %w", method, err)
	}
	if body != nil {
		q.Header.Set("Content-Type", "application/json")
	}
	if c.config.Workspace != "" {
		q.Header.Set("X-MLflow-Workspace", c.config.Workspace)
	}
	if c.config.Username != "" {
		q.SetBasicAuth(c.config.Username, c.config.Password)
	} else if c.config.Token != "" {
		q.Header.Set("Authorization", "Bearer "+c.config.Token)
	}
	response, err := c.http.Do(q)
	if err != nil {
		return unreachable(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxResponse))
	switch {
	case err != nil:
		return unreachable(err)
	case response.StatusCode != http.StatusOK:
		return rejection(method, response, text)
	case json.Unmarshal(text, reply) != nil:
		return fmt.Errorf("%s: the response is not MLflow's JSON: check the address", method)
	}
	return nil
}

func unreachable(err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		if err = u.Err; u.Timeout() {
			return param.Errorf(param.Retryable, "no response within %v", requestTimeout)
		}
	}
	return param.Errorf(param.Retryable, "cannot reach the server: %w", err)
}

// errRejected marks a request that the server will never accept, although it may accept those of other runs.
var errRejected = errors.New("rejected")

// rejection describes a response other than 200, and what to do about it.
func rejection(method string, response *http.Response, body []byte) error {
	e := &serverError{status: response.Status}
	if json.Unmarshal(body, e) != nil && strings.HasPrefix(response.Header.Get("Content-Type"), "text/plain") {
		e.Message = strings.TrimSpace(string(body))
	}
	switch code := response.StatusCode; {
	case code == http.StatusRequestTimeout || code == http.StatusTooManyRequests || code >= 500:
		return param.Errorf(param.Retryable, "%s: %w", method, e)
	case code == http.StatusUnauthorized || code == http.StatusForbidden:
		return fmt.Errorf("%s: %w (credentials come from MLFLOW_TRACKING_TOKEN, or MLFLOW_TRACKING_USERNAME and MLFLOW_TRACKING_PASSWORD)", method, e)
	case code/100 == 3:
		return fmt.Errorf("%s: %w to %s: use the server's final address", method, e, job.Location(response.Header.Get("Location")))
	case e.Code == "" && code != http.StatusRequestEntityTooLarge:
		return fmt.Errorf("%s: %w: check that this is the address of an MLflow tracking server", method, e)
	}
	return fmt.Errorf("%s was %w: %w", method, errRejected, e)
}

// findExperiment sets the id of the experiment, which it creates if there is none of that name.
func (c *Client) findExperiment(ctx context.Context) error {
	var reply struct {
		Created    string `json:"experiment_id"`
		Experiment struct {
			ID    string `json:"experiment_id"`
			Name  string `json:"name"`
			Stage string `json:"lifecycle_stage"`
		}
	}
	var err error
	if name := c.config.Experiment; name == "" {
		err = c.get(ctx, "experiments/get", "experiment_id", c.config.ExperimentID, &reply)
	} else if err = c.get(ctx, "experiments/get-by-name", "experiment_name", name, &reply); hasCode(err, "RESOURCE_DOES_NOT_EXIST") {
		// Another client has created it in the meantime.
		if err = c.post(ctx, "experiments/create", map[string]any{"name": name}, &reply); hasCode(err, "RESOURCE_ALREADY_EXISTS") {
			err = c.get(ctx, "experiments/get-by-name", "experiment_name", name, &reply)
		}
	}
	id := cmp.Or(reply.Created, reply.Experiment.ID)
	switch {
	case errors.Is(err, errRejected): // use %v, so that this does not count as the rejection of one run
		return fmt.Errorf("experiment %q: %v", cmp.Or(c.config.Experiment, c.config.ExperimentID), err)
	case err != nil:
		return err
	case reply.Experiment.Stage == "deleted":
		return fmt.Errorf("experiment %q is deleted: restore it, or name another one in MLFLOW_EXPERIMENT_NAME", reply.Experiment.Name)
	case id == "":
		return errors.New("the response has no experiment: check that this is the address of an MLflow tracking server")
	}
	c.experiment = id
	return nil
}

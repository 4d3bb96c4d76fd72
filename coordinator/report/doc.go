// Package report turns what the coordinator knows of a job into documents for users.
//
//   - report.go makes report.json from a coordinator.Result (New).
//   - model.go makes model.json and the other files of the model's directory (Model, ModelFiles).
//   - history.go condenses a job's events for its web page (Digest, History), and picks a model's main metric.
//
// Model kinds add their own parts through the hooks Reporter and Describer. Package coordserver calls the functions,
// and the web UI and commands read the results. The package does no I/O, and only a Digest has state. A Digest is not
// safe for concurrent use, and Model must not be called while another goroutine uses its Machine.
package report

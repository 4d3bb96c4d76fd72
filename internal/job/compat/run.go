package compat

// Standardization is the version of run.rules from which parameters are in standardized units.
const Standardization = 2

# Settings of OpenAPI Generator for a client of Stanchion in Java or Go.
additionalProperties:
  # Do not send a list or a map that the caller has not set. An empty one would replace the stored value.
  containerDefaultToNull: true
  # Accept the fields that a newer server adds to its responses.
  disallowAdditionalPropertiesIfNotPresent: false
  # Read an enum value of a newer server as UNKNOWN_DEFAULT_OPEN_API.
  enumUnknownDefaultCase: true

name: Bug
description: The server, the command line or the Go client does not behave as documented.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >
        This issue will be public. Report a vulnerability on the repository's Security tab instead, and remove
        passwords, tokens and private keys from everything that you paste.
  - type: textarea
    id: problem
    attributes:
      label: Problem
      description: What happened, and what did you expect?
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: Steps to reproduce
      description: Include the operating system, and how Arakoon was installed.
    validations:
      required: true
  - type: textarea
    id: version
    attributes:
      label: Version
      description: Paste the output of `arakoon version`.
      render: text
    validations:
      required: true
  - type: textarea
    id: status
    attributes:
      label: Status of the cluster
      description: Paste the output of `arakoon status`, even if it is an error.
      render: text
  - type: textarea
    id: logs
    attributes:
      label: Configuration and logs
      description: Paste the configuration file, and each node's log messages from the time of the problem.
      render: text

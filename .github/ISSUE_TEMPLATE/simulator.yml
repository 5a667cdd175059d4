name: Simulator failure
description: A simulated run fails a check, although no bug was injected.
labels: [bug]
body:
  - type: input
    id: seed
    attributes:
      label: Seed
      description: Give the seed with its profile. For a scenario, give its name or paste it under "Report".
      placeholder: soak:123456
    validations:
      required: true
  - type: input
    id: commit
    attributes:
      label: Commit
      description: >
        Copy it from the line that begins with FAILED, because a seed reproduces a run only at the same commit.
        If it ends with "+", also attach your uncommitted changes.
    validations:
      required: true
  - type: textarea
    id: report
    attributes:
      label: Report
      description: Paste the command and its output.
      render: text
    validations:
      required: true
  - type: textarea
    id: files
    attributes:
      label: Smallest reproduction
      description: If the report names a directory in `sim-out`, attach it as a zip file.

name: Feature
description: Propose a feature or an improvement.
labels: [enhancement]
body:
  - type: textarea
    id: problem
    attributes:
      label: Problem
      description: What are you trying to do, and what prevents it?
    validations:
      required: true
  - type: textarea
    id: proposal
    attributes:
      label: Proposal
      description: Describe the behaviour that you want, and whether it concerns etcd's API or the native protocol.
  - type: textarea
    id: alternatives
    attributes:
      label: Alternatives
      description: Describe your workaround, or how another system solves the problem.

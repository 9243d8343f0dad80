version: 1
builder:
  configs:
    - documentation_targets: [FakeConsul, FakeConsulTesting, Scenarios]

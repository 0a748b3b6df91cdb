# cfn-lint's configuration, for template.yaml and for what the SAM transform makes of it.
regions: [eu-west-1, us-east-1]
ignore_checks:
  # An empty list of subnets is the default, and is used only behind the condition InVpc, where a Rule forbids it.
  - W1030
  # CloudFormation does not know YAML's merge key `<<`, but SAM writes the merged maps out.
  - W1100

name: Muster
description: Sets values in a Git repository through Muster, and waits for the merge. Without `file`, it only installs the command.
inputs:
  url:
    description: Address of `muster serve`
    required: true
  file:
    description: The files to change, one on each line
    default: ""
  values:
    description: KEY=VALUE, one on each line
    default: ""
  sequence:
    description: Number of this build. An older build never replaces its values
    default: ${{ github.run_number }}
  until:
    description: "What the job waits for: `merged`, or `applied` by the check that the partition names"
    default: merged
  timeout:
    description: How long the job waits
    default: 30m
  token:
    description: "A token of Muster. Without one, the job signs in with GitHub's token, and needs the permission `id-token: write`"
    default: ""
  sha256:
    description: The checksum that the command must have. Without one, the server's checksum counts
    default: ""
runs:
  using: composite
  steps:
    # Inputs reach the script only through the environment, so no input can become a part of it.
    - shell: bash
      env:
        MUSTER_URL: ${{ inputs.url }}
        INPUT_FILE: ${{ inputs.file }}
        INPUT_VALUES: ${{ inputs.values }}
        INPUT_SEQUENCE: ${{ inputs.sequence }}
        INPUT_UNTIL: ${{ inputs.until }}
        INPUT_TIMEOUT: ${{ inputs.timeout }}
        INPUT_TOKEN: ${{ inputs.token }}
        INPUT_SHA256: ${{ inputs.sha256 }}
      run: |
        folder=$(mktemp -d "$RUNNER_TEMP/muster.XXXXXX")
        cd "$folder"
        address="${MUSTER_URL%/}/download/muster-$(uname -s)-$(uname -m)"
        fetch() { curl --fail --silent --show-error --retry 5 --retry-connrefused --url "$1"; }
        fetch "$address" >muster
        checksum=${INPUT_SHA256:-$(fetch "$address.sha256" | cut -d ' ' -f 1)}
        actual=$( (sha256sum muster || shasum -a 256 muster) 2>/dev/null | cut -d ' ' -f 1)
        if [[ -z $actual || $actual != "$checksum" ]]; then
          echo "The command from $address has the checksum $actual, and not $checksum." >&2
          exit 1
        fi
        chmod +x muster
        echo "$folder" >>"$GITHUB_PATH"
        [[ -n $INPUT_FILE$INPUT_VALUES ]] || exit 0

        [[ -z $INPUT_TOKEN ]] || export MUSTER_TOKEN=$INPUT_TOKEN
        case $INPUT_UNTIL in
          merged) waiting=(--wait) ;;
          applied) waiting=(--wait --applied) ;;
          *) echo "The input until must be merged or applied." >&2; exit 2 ;;
        esac
        operands=()
        while read -r line; do [[ -z $line ]] || operands+=("$line"); done <<<"$INPUT_FILE"$'\n'"$INPUT_VALUES"
        ./muster set --sequence "$INPUT_SEQUENCE" "${waiting[@]}" --timeout "$INPUT_TIMEOUT" -- "${operands[@]}"

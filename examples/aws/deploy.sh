#!/usr/bin/env bash
# Deploys the application to an EKS cluster: deploy.sh CLUSTER. Makes what is missing of its table, role and image.
# It needs `aws` with an administrator's key, `kubectl` with that cluster as its context, buildah, and a python3 with boto3 and Flask.
set -euo pipefail
cluster=${1:?usage: deploy.sh CLUSTER}
cd "$(dirname "$0")"
export AWS_DEFAULT_OUTPUT=text AWS_PAGER=
say() { printf '  * %s\n' "$*"; }

command -v buildah >/dev/null || { echo "deploy.sh builds an image with buildah: apt-get install buildah" >&2; exit 1; }

# Before anything is made: `aws` and `kubectl` may each be set to something else than you think.
endpoint=$(aws eks describe-cluster --name "$cluster" --query cluster.endpoint) ||
  { echo 'For a cluster in a box, run first: eval "$(navarch aws env)"' >&2; exit 1; }
[ "$(kubectl config view --minify -o jsonpath='{.clusters[0].cluster.server}')" = "$endpoint" ] ||
  { echo "kubectl's context is not $cluster. Run: aws eks update-kubeconfig --name $cluster" >&2; exit 1; }

say "table"
aws dynamodb describe-table --table-name users >/dev/null 2>&1 ||
  aws dynamodb create-table --table-name users --billing-mode PAY_PER_REQUEST \
    --attribute-definitions AttributeName=id,AttributeType=S --key-schema AttributeName=id,KeyType=HASH >/dev/null
table=$(aws dynamodb describe-table --table-name users --query Table.TableArn)

say "role, for the service account default/users alone"
issuer=$(aws eks describe-cluster --name "$cluster" --query cluster.identity.oidc.issuer)
provider=arn:aws:iam::$(aws sts get-caller-identity --query Account):oidc-provider/${issuer#*://}
aws iam get-open-id-connect-provider --open-id-connect-provider-arn "$provider" >/dev/null 2>&1 ||
  aws iam create-open-id-connect-provider --url "$issuer" --client-id-list sts.amazonaws.com >/dev/null
trust='{"Version": "2012-10-17", "Statement": [{
  "Effect": "Allow", "Action": "sts:AssumeRoleWithWebIdentity", "Principal": {"Federated": "'$provider'"},
  "Condition": {"StringEquals": {"'${issuer#*://}':sub": "system:serviceaccount:default:users"}}}]}'
role=$(aws iam get-role --role-name "$cluster-users" --query Role.Arn 2>/dev/null ||
  aws iam create-role --role-name "$cluster-users" --assume-role-policy-document "$trust" --query Role.Arn)
aws iam update-assume-role-policy --role-name "$cluster-users" --policy-document "$trust"
aws iam put-role-policy --role-name "$cluster-users" --policy-name table --policy-document '{"Version": "2012-10-17",
  "Statement": [{"Effect": "Allow", "Action": ["dynamodb:Scan", "dynamodb:PutItem"], "Resource": "'"$table"'"}]}'

say "image"
repository=$(aws ecr describe-repositories --repository-names users --query 'repositories[0].repositoryUri' 2>/dev/null ||
  aws ecr create-repository --repository-name users --query repository.repositoryUri)
work=$(mktemp -d); trap 'rm -rf "$work"' EXIT
(
  umask 022    # the application is not root
  install -m 644 app/app.py app/Containerfile "$work"
  python3 gather.py "$work/root" boto3 flask
)
buildah build -q --tag "$repository" "$work" >/dev/null
export REGISTRY_AUTH_FILE=$work/auth.json
tls=true; [[ $repository != localhost:* ]] || tls=false    # the box's registry speaks plain HTTP
aws ecr get-login-password | buildah login --tls-verify=$tls --username AWS --password-stdin "${repository%%/*}" >/dev/null
buildah push -q --tls-verify=$tls --digestfile "$work/digest" "$repository"

say "pods and load balancer"
sed "s,ROLE_ARN$,$role,; s,IMAGE$,$repository@$(cat "$work/digest")," users.yaml | kubectl apply -n default -f - >/dev/null
kubectl rollout status -n default deployment/users --timeout=5m >/dev/null
kubectl wait -n default ingress/users --for=jsonpath='{.status.loadBalancer.ingress[0].hostname}' --timeout=5m >/dev/null
url=http://$(kubectl get -n default ingress/users -o jsonpath='{.status.loadBalancer.ingress[0].hostname}')/
echo "Try: curl -d name=Mal $url; curl $url"

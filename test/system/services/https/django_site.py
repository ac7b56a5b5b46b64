"""The Django application of the HTTPS test. It responds with the visitor's address, as the proxy reports it."""

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path

settings.configure(
    ALLOWED_HOSTS=["blog.example.com", "127.0.0.1"],
    MIDDLEWARE=["django.middleware.common.CommonMiddleware"],
    ROOT_URLCONF=__name__,
    SECRET_KEY="test",
)
urlpatterns = [path("", lambda request: HttpResponse(request.headers.get("X-Forwarded-For", "")))]
application = get_wsgi_application()

from django.contrib import admin
from django.urls import path
from shop import views

urlpatterns = [
    path("admin/", admin.site.urls),
    path("shows/<int:show_id>/orders", views.place_order),
    path("shows/<int:show_id>/wish", views.wish),
    path("orders/<int:order_id>/pay", views.pay),
]
